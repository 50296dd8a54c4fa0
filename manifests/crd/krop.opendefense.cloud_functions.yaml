---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: functions.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    categories:
    - krop
    kind: Function
    listKind: FunctionList
    plural: functions
    singular: function
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .spec.address
      name: Address
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.image
      name: Image
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Function is a composition function that speaks Crossplane's protocol. The blueprints of the same workspace can name it in the steps of
          spec.pipeline. A new version of a function is a new Function.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec says where the function runs.
            properties:
              address:
                description: |-
                  address is the host:port of a function that you run. krop's administrator has to allow it. It needs either tlsSecretRef or
                  plaintext, and is immutable.
                maxLength: 260
                type: string
              host:
                description: host names the Host of this workspace that runs the image,
                  in its namespace krop-functions. By default, the administrator's
                  host does. It is immutable.
                maxLength: 253
                type: string
              image:
                description: image is a container image that krop runs on a host,
                  as REPOSITORY@sha256:DIGEST. It is immutable.
                maxLength: 512
                type: string
              plaintext:
                description: plaintext calls the address without TLS. krop's administrator
                  has to allow that separately.
                type: boolean
              runtime:
                description: runtime has settings for the pods of an image. It can
                  be changed, and upgrades of a package keep it.
                properties:
                  args:
                    description: args are the arguments of the image's entry point.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  egress:
                    description: |-
                      egress lets the function connect to the networks that the host's owner allows, and to the cluster's DNS. By default, it can open
                      no connection.
                    type: boolean
                  env:
                    description: env has environment variables. For secret values,
                      use the credentials of a step.
                    items:
                      description: FunctionVariable is an environment variable. It
                        can't refer to objects of the host, which providers may share.
                      properties:
                        name:
                          description: name of the variable.
                          maxLength: 253
                          pattern: ^[-._a-zA-Z][-._a-zA-Z0-9]*$
                          type: string
                        value:
                          description: value of the variable.
                          maxLength: 4096
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  mirror:
                    description: mirror is a repository that replaces that of the
                      image, such as registry.example.com/cache/function-kcl. The
                      digest stays.
                    maxLength: 255
                    type: string
                  pullSecretRef:
                    description: |-
                      pullSecretRef names a Secret in this workspace with the key .dockerconfigjson or .dockercfg. krop copies the login for the image to
                      the host.
                    properties:
                      name:
                        description: name of the Secret.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      namespace:
                        description: namespace of the Secret.
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    - namespace
                    type: object
                  resources:
                    description: resources are the CPU and memory of each pod. krop's
                      administrator bounds them on the administrator's host.
                    properties:
                      limits:
                        description: limits are 2 CPUs and 1Gi of memory by default,
                          or the administrator's bounds if those are lower.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is a quantity such as 500m or 2.
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is a quantity such as 512Mi.
                            x-kubernetes-int-or-string: true
                        type: object
                      requests:
                        description: requests are 50m of CPU and 64Mi of memory by
                          default, or the limits if those are lower.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is a quantity such as 500m or 2.
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is a quantity such as 512Mi.
                            x-kubernetes-int-or-string: true
                        type: object
                    type: object
                type: object
              tlsSecretRef:
                description: |-
                  tlsSecretRef names the Secret in this workspace with which krop calls the address. ca.crt verifies the function, and tls.crt and
                  tls.key are the client certificate.
                properties:
                  name:
                    description: name of the Secret.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  namespace:
                    description: namespace of the Secret.
                    maxLength: 63
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                - namespace
                type: object
            type: object
          status:
            description: status says whether krop reaches it.
            properties:
              conditions:
                description: conditions include Ready, whose message says what to
                  repair.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              observedGeneration:
                description: observedGeneration is the generation that the conditions
                  describe.
                format: int64
                type: integer
              providerLostAt:
                description: providerLostAt is when krop has first seen that this
                  workspace is being deleted, or no longer uses krop.
                format: date-time
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
