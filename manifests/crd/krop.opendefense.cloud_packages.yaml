---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: packages.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    categories:
    - krop
    kind: Package
    listKind: PackageList
    plural: packages
    singular: package
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.version
      name: Version
      type: string
    - jsonPath: .status.revision
      name: Revision
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.source
      name: Source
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
          Package installs blueprints, Functions and Operations from an OCI registry in this workspace, with the packages that they depend on.
          krop chooses the versions when the spec changes, and keeps their content.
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
            description: spec says what to install.
            properties:
              ca:
                description: ca has certificates in PEM format that verify the registry,
                  in addition to those of krop's system.
                maxLength: 32768
                type: string
              overrides:
                description: overrides are your settings for objects of the package
                  and its dependencies. They hold for every version.
                properties:
                  functions:
                    description: functions has settings for Functions with an image.
                    items:
                      description: FunctionOverride has the settings of one Function.
                      properties:
                        name:
                          description: name of the Function in its package, without
                            the suffix that krop gives to later versions.
                          maxLength: 253
                          minLength: 1
                          type: string
                        runtime:
                          description: runtime has fields that replace those of the
                            Function's spec.runtime.
                          properties:
                            args:
                              description: args are the arguments of the image's entry
                                point.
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
                              description: env has environment variables. For secret
                                values, use the credentials of a step.
                              items:
                                description: FunctionVariable is an environment variable.
                                  It can't refer to objects of the host, which providers
                                  may share.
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
                              description: mirror is a repository that replaces that
                                of the image, such as registry.example.com/cache/function-kcl.
                                The digest stays.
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
                              description: resources are the CPU and memory of each
                                pod. krop's administrator bounds them on the administrator's
                                host.
                              properties:
                                limits:
                                  description: limits are 2 CPUs and 1Gi of memory
                                    by default, or the administrator's bounds if those
                                    are lower.
                                  properties:
                                    cpu:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: cpu is a quantity such as 500m
                                        or 2.
                                      x-kubernetes-int-or-string: true
                                    memory:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: memory is a quantity such as 512Mi.
                                      x-kubernetes-int-or-string: true
                                  type: object
                                requests:
                                  description: requests are 50m of CPU and 64Mi of
                                    memory by default, or the limits if those are
                                    lower.
                                  properties:
                                    cpu:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: cpu is a quantity such as 500m
                                        or 2.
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
                      required:
                      - name
                      - runtime
                      type: object
                    maxItems: 100
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                type: object
              publicKey:
                description: publicKey is a key of cosign in PEM format. The package
                  and all of its dependencies must be signed with it.
                maxLength: 4096
                type: string
              pullSecretRef:
                description: pullSecretRef names a Secret of this workspace, as kubectl
                  create secret docker-registry makes it. The author must be allowed
                  to read it.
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
              source:
                description: source is the repository, with its registry and without
                  a tag. krop's administrator has to allow the registry's address.
                maxLength: 512
                minLength: 1
                type: string
              version:
                description: |-
                  version is a semantic version, a range such as ^1.2, or a digest. When you change it, krop takes the highest version that all
                  Packages of the workspace accept. Installed dependencies stay unless a range forces them. krop upgrade looks for newer versions.
                maxLength: 256
                minLength: 1
                type: string
            required:
            - source
            - version
            type: object
          status:
            description: status says what is installed, and what it waits for.
            properties:
              author:
                description: author is the user who has caused the current revision.
                  krop installs it with that user's rights. kcp names the user since
                  v0.33.
                properties:
                  extra:
                    additionalProperties:
                      items:
                        type: string
                      type: array
                    description: extra has further attributes of the user, from the
                      authenticator.
                    type: object
                  groups:
                    description: groups of the user.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  uid:
                    description: uid of the user.
                    type: string
                  username:
                    description: username of the user.
                    type: string
                required:
                - username
                type: object
              conditions:
                description: conditions include Ready and, while that is false, Reconciling
                  or Stalled.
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
              missingCRDs:
                description: missingCRDs are the CRDs of the current revision that
                  this workspace doesn't serve, and that none of its objects needs.
                items:
                  description: PackageObject is a blueprint, a Function or an Operation
                    of a package.
                  properties:
                    command:
                      description: command is a command line that you can run to unblock
                        the object.
                      type: string
                    kind:
                      description: kind of the object.
                      type: string
                    message:
                      description: message explains the state.
                      type: string
                    name:
                      description: name of the object.
                      type: string
                    package:
                      description: package is the name of the package that contains
                        the object.
                      type: string
                    reason:
                      description: reason says in one word why the object is Blocked
                        or NotReady, or that it is Kept for lack of a right.
                      type: string
                    state:
                      description: state is Installed, Modified, NotReady, Pending,
                        Blocked or Kept.
                      type: string
                  required:
                  - kind
                  - name
                  - package
                  - state
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              objects:
                description: objects of the current revision in the order of their
                  installation, and those of earlier ones that stay.
                items:
                  description: PackageObject is a blueprint, a Function or an Operation
                    of a package.
                  properties:
                    command:
                      description: command is a command line that you can run to unblock
                        the object.
                      type: string
                    kind:
                      description: kind of the object.
                      type: string
                    message:
                      description: message explains the state.
                      type: string
                    name:
                      description: name of the object.
                      type: string
                    package:
                      description: package is the name of the package that contains
                        the object.
                      type: string
                    reason:
                      description: reason says in one word why the object is Blocked
                        or NotReady, or that it is Kept for lack of a right.
                      type: string
                    state:
                      description: state is Installed, Modified, NotReady, Pending,
                        Blocked or Kept.
                      type: string
                  required:
                  - kind
                  - name
                  - package
                  - state
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: observedGeneration is the generation that the conditions
                  describe.
                format: int64
                type: integer
              pending:
                description: pending is what the spec asks for, while that needs a
                  change of other Packages. The current revision stays installed until
                  then.
                properties:
                  author:
                    description: author is the user who has asked for the pending
                      change.
                    properties:
                      extra:
                        additionalProperties:
                          items:
                            type: string
                          type: array
                        description: extra has further attributes of the user, from
                          the authenticator.
                        type: object
                      groups:
                        description: groups of the user.
                        items:
                          type: string
                        type: array
                        x-kubernetes-list-type: atomic
                      uid:
                        description: uid of the user.
                        type: string
                      username:
                        description: username of the user.
                        type: string
                    required:
                    - username
                    type: object
                  cause:
                    description: cause says what led to the pending change, unless
                      that was an edit of the spec.
                    type: string
                  consents:
                    additionalProperties:
                      type: string
                    description: consents are annotations that allow harmful edits
                      of blueprints, for the pending revision only.
                    type: object
                  packages:
                    description: packages lists the chosen versions, each after its
                      dependencies. The last one is the Package's own.
                    items:
                      description: PinnedPackage is one version of a package.
                      properties:
                        dependsOn:
                          additionalProperties:
                            type: string
                          description: dependsOn has the version, range or digest
                            that it needs of other packages, by their names.
                          type: object
                        digest:
                          description: digest of the package's OCI manifest.
                          type: string
                        name:
                          description: name identifies the package in the workspace.
                          type: string
                        signedBy:
                          description: signedBy has the fingerprints of the keys whose
                            signatures krop has verified.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        size:
                          description: size is the stored size of the package, in
                            bytes.
                          format: int64
                          type: integer
                        source:
                          description: source is the repository that the package came
                            from.
                          type: string
                        version:
                          description: version of the package.
                          type: string
                      required:
                      - digest
                      - name
                      - size
                      - source
                      - version
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - packages
                type: object
              providerLostAt:
                description: providerLostAt is when krop has first seen that this
                  workspace is being deleted, or no longer uses krop.
                format: date-time
                type: string
              revision:
                description: revision is the number of the current revision.
                format: int64
                type: integer
              revisions:
                description: revisions that krop keeps, the current one last.
                items:
                  description: PackageRevision pins a package and its dependencies.
                  properties:
                    cause:
                      description: cause says how the revision came about, if not
                        by a change of the spec.
                      type: string
                    consents:
                      additionalProperties:
                        type: string
                      description: consents are annotations that allow harmful edits
                        of blueprints, for this revision only. krop removes them once
                        it is written.
                      type: object
                    created:
                      description: created is when krop has chosen these versions.
                      format: date-time
                      type: string
                    forOthers:
                      description: forOthers are the versions to which this revision
                        moves other Packages. krop removes them once those have their
                        own revisions.
                      items:
                        description: PinnedPackage is one version of a package.
                        properties:
                          dependsOn:
                            additionalProperties:
                              type: string
                            description: dependsOn has the version, range or digest
                              that it needs of other packages, by their names.
                            type: object
                          digest:
                            description: digest of the package's OCI manifest.
                            type: string
                          name:
                            description: name identifies the package in the workspace.
                            type: string
                          signedBy:
                            description: signedBy has the fingerprints of the keys
                              whose signatures krop has verified.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                          size:
                            description: size is the stored size of the package, in
                              bytes.
                            format: int64
                            type: integer
                          source:
                            description: source is the repository that the package
                              came from.
                            type: string
                          version:
                            description: version of the package.
                            type: string
                        required:
                        - digest
                        - name
                        - size
                        - source
                        - version
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    number:
                      description: number counts the revisions of this Package.
                      format: int64
                      type: integer
                    packages:
                      description: packages lists the chosen versions, each after
                        its dependencies. The last one is the Package's own.
                      items:
                        description: PinnedPackage is one version of a package.
                        properties:
                          dependsOn:
                            additionalProperties:
                              type: string
                            description: dependsOn has the version, range or digest
                              that it needs of other packages, by their names.
                            type: object
                          digest:
                            description: digest of the package's OCI manifest.
                            type: string
                          name:
                            description: name identifies the package in the workspace.
                            type: string
                          signedBy:
                            description: signedBy has the fingerprints of the keys
                              whose signatures krop has verified.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                          size:
                            description: size is the stored size of the package, in
                              bytes.
                            format: int64
                            type: integer
                          source:
                            description: source is the repository that the package
                              came from.
                            type: string
                          version:
                            description: version of the package.
                            type: string
                        required:
                        - digest
                        - name
                        - size
                        - source
                        - version
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    sequence:
                      description: sequence orders the revisions of all Packages of
                        the workspace. The latest one decides the version of what
                        they share.
                      format: int64
                      type: integer
                  required:
                  - created
                  - number
                  - packages
                  - sequence
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              version:
                description: version of the package in the current revision.
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
