---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: bindings.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    categories:
    - krop
    kind: Binding
    listKind: BindingList
    plural: bindings
    singular: binding
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.connectionRef.name
      name: Connection
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Binding syncs the instances of some APIs in its namespace, unless
          a ClusterBinding does. Deleting it deletes no instance.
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
            description: spec says which APIs are synced, and with which workspace.
            properties:
              apis:
                description: apis lists the APIs to sync. krop must serve them, and
                  the workspace must have bound them.
                items:
                  description: API names a resource.
                  properties:
                    name:
                      description: name is the plural name with the group, such as
                        databases.db.example.org.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)+$
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 256
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              conflictPolicy:
                default: Fail
                description: |-
                  conflictPolicy says what happens if the workspace has an instance of the same name. Adopt takes it if no cluster owns it,
                  or if an earlier object of the same namespace has left it.
                enum:
                - Fail
                - Adopt
                type: string
              connectionRef:
                description: connectionRef names the Connection.
                properties:
                  name:
                    description: name of the Connection.
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              relatedResources:
                description: relatedResources are copied from the namespace of each
                  instance to the workspace, for blueprints that read them.
                items:
                  description: RelatedResource names a Secret or a ConfigMap.
                  properties:
                    name:
                      description: name of the object.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      type: string
                    resource:
                      description: resource is secrets or configmaps.
                      enum:
                      - secrets
                      - configmaps
                      type: string
                  required:
                  - name
                  - resource
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - resource
                - name
                x-kubernetes-list-type: map
            required:
            - apis
            - connectionRef
            type: object
          status:
            description: status says whether the object is ready.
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
              forgotten:
                description: forgotten has the instances in the workspace that belong
                  to this cluster, but have no object in it.
                properties:
                  count:
                    description: count is how many there are.
                    type: integer
                  instances:
                    description: instances are the first 50.
                    items:
                      description: ForgottenInstance names the object that an instance
                        lacks.
                      properties:
                        api:
                          description: api is the plural name with the group.
                          type: string
                        name:
                          description: name in the cluster.
                          type: string
                        namespace:
                          description: namespace in the cluster; empty if the API
                            is cluster-scoped.
                          type: string
                        uid:
                          description: uid of the instance in the workspace.
                          type: string
                      required:
                      - api
                      - name
                      - uid
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  message:
                    description: message says how to take them back.
                    type: string
                required:
                - count
                - instances
                - message
                type: object
            type: object
        required:
        - metadata
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
