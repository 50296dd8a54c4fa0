---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: operations.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    categories:
    - krop
    kind: Operation
    listKind: OperationList
    plural: operations
    singular: operation
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .spec.for.blueprint
      name: For
      type: string
    - jsonPath: .spec.schedule
      name: Schedule
      type: string
    - jsonPath: .status.active
      name: Active
      type: integer
    - jsonPath: .status.lastRun.state
      name: Last Run
      type: string
    - jsonPath: .status.conditions[?(@.type=="Failing")].status
      name: Failing
      type: string
    - jsonPath: .status.conditions[?(@.type=="Overdue")].status
      name: Overdue
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.nextScheduleTime
      name: Next
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'Operation runs a pipeline of functions to completion: on a schedule,
          when a value changes, or else once. Each run is an OperationRun.'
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
            description: spec says what runs, when, and what it may read and write.
            properties:
              activeDeadlineSeconds:
                description: |-
                  activeDeadlineSeconds is how long a run may retry and wait for Jobs, from its first attempt. Then it fails, and its unfinished Jobs
                  are deleted unless they hold data. With for, it counts for each instance. The default is 43200, which is 12 hours.
                format: int32
                maximum: 31536000
                minimum: 1
                type: integer
              backoffLimit:
                description: backoffLimit is how often a run is retried, after 2,
                  4, 8... seconds. The default is 5.
                format: int32
                maximum: 100
                minimum: 0
                type: integer
              concurrencyPolicy:
                description: |-
                  concurrencyPolicy says what happens if a run is due while another one for the same object is active: both run (Allow), the new one
                  waits (Forbid), or the active one is cancelled (Replace). The default is Allow with a schedule, and Forbid without. With for,
                  it counts for each instance.
                enum:
                - Allow
                - Forbid
                - Replace
                type: string
              failedRunsHistoryLimit:
                description: failedRunsHistoryLimit is how many failed or cancelled
                  runs are kept for each object. The default is 1.
                format: int32
                maximum: 30
                minimum: 1
                type: integer
              for:
                description: |-
                  for runs the steps for each selected instance, in all consumers' workspaces. Functions get the instance as the required resource
                  ops.crossplane.io/watched-resource. Instances that are paused, orphaned or being deleted are skipped.
                properties:
                  blueprint:
                    description: blueprint is the name of a ResourceGraphDefinition
                      in this workspace.
                    maxLength: 253
                    minLength: 1
                    type: string
                  maxActive:
                    description: |-
                      maxActive is for how many instances a run may be active at one time, including those that wait for Jobs. As many stuck Jobs delay
                      all other instances until activeDeadlineSeconds. The default is no limit.
                    format: int32
                    minimum: 1
                    type: integer
                  maxFailures:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      maxFailures is for how many instances a run may fail, as a number or a percentage that is rounded up. After more, it starts no
                      further ones. The default is no limit with a schedule, and 10% without.
                    x-kubernetes-int-or-string: true
                  selector:
                    description: selector selects instances by their labels. The default
                      is all.
                    properties:
                      matchExpressions:
                        description: matchExpressions is a list of label selector
                          requirements. The requirements are ANDed.
                        items:
                          description: |-
                            A label selector requirement is a selector that contains values, a key, and an operator that
                            relates the key and values.
                          properties:
                            key:
                              description: key is the label key that the selector
                                applies to.
                              type: string
                            operator:
                              description: |-
                                operator represents a key's relationship to a set of values.
                                Valid operators are In, NotIn, Exists and DoesNotExist.
                              type: string
                            values:
                              description: |-
                                values is an array of string values. If the operator is In or NotIn,
                                the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                the values array must be empty. This array is replaced during a strategic
                                merge patch.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - key
                          - operator
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      matchLabels:
                        additionalProperties:
                          type: string
                        description: |-
                          matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                          map is equivalent to an element of matchExpressions, whose key field is "key", the
                          operator is "In", and the values array contains only "value". The requirements are ANDed.
                        type: object
                    type: object
                    x-kubernetes-map-type: atomic
                required:
                - blueprint
                type: object
              onChange:
                description: |-
                  onChange is a ${} expression of the variable object: the watched object, or else the instance. A run starts when its value changes.
                  A missing field has the value null. The value that an instance has at first starts no run.
                maxLength: 4096
                type: string
              parallelism:
                description: |-
                  parallelism is how many instances or watched objects are worked on at one time. A run that waits for a Job or for its next attempt
                  does not count. The default is 4.
                format: int32
                maximum: 32
                minimum: 1
                type: integer
              reads:
                description: reads are all objects that functions may ask for.
                items:
                  description: OperationRead names objects that functions may see.
                  properties:
                    apiVersion:
                      description: apiVersion of the objects, such as v1 or batch/v1.
                      maxLength: 317
                      minLength: 1
                      type: string
                    child:
                      description: child is the id of a resource of the blueprint.
                        It selects the instance's children of that resource, instead
                        of name and selector.
                      maxLength: 253
                      type: string
                    host:
                      description: |-
                        host is the name of a Host in this workspace, for the target host. The default is the instance's host or, for watch and without
                        for, the administrator's.
                      maxLength: 253
                      type: string
                    id:
                      description: id is how steps refer to these objects.
                      maxLength: 63
                      minLength: 1
                      type: string
                    kind:
                      description: kind of the objects.
                      maxLength: 63
                      minLength: 1
                      type: string
                    name:
                      description: name of one object.
                      maxLength: 253
                      type: string
                    namespace:
                      description: namespace of the objects. For reads and writes,
                        the default is the instance's, or its isolated one on a host.
                        Otherwise it is any.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    selector:
                      description: selector selects objects by their labels.
                      properties:
                        matchExpressions:
                          description: matchExpressions is a list of label selector
                            requirements. The requirements are ANDed.
                          items:
                            description: |-
                              A label selector requirement is a selector that contains values, a key, and an operator that
                              relates the key and values.
                            properties:
                              key:
                                description: key is the label key that the selector
                                  applies to.
                                type: string
                              operator:
                                description: |-
                                  operator represents a key's relationship to a set of values.
                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                type: string
                              values:
                                description: |-
                                  values is an array of string values. If the operator is In or NotIn,
                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                  the values array must be empty. This array is replaced during a strategic
                                  merge patch.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: |-
                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                          type: object
                      type: object
                      x-kubernetes-map-type: atomic
                    target:
                      description: target is provider (the default), host or consumer.
                        With for, host is the instance's host, and consumer its workspace.
                      enum:
                      - consumer
                      - provider
                      - host
                      type: string
                  required:
                  - apiVersion
                  - id
                  - kind
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-map-keys:
                - id
                x-kubernetes-list-type: map
              schedule:
                description: schedule has the five fields of cron, or is @hourly,
                  @daily, @weekly, @monthly, @yearly or "@every 90m".
                maxLength: 256
                type: string
              startingDeadlineSeconds:
                description: startingDeadlineSeconds is how late a scheduled run may
                  start. Of several missed times, only the last one runs.
                format: int32
                minimum: 1
                type: integer
              steps:
                description: |-
                  steps run in this order. Each one gets what the one before has returned. The first one gets the context
                  krop.opendefense.cloud/run, with the run's name, operation, time, suffix and dryRun.
                items:
                  description: OperationStep is one call of a function.
                  properties:
                    credentials:
                      additionalProperties:
                        type: string
                      description: credentials maps the name of a credential to the
                        id of a read that is one Secret. The function gets its data.
                      type: object
                    function:
                      description: function is the name of a Function in this workspace.
                      maxLength: 253
                      type: string
                    input:
                      description: input is passed to the function as it is.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    name:
                      description: name identifies the step in messages and outputs.
                      maxLength: 63
                      minLength: 1
                      type: string
                    requiredResources:
                      additionalProperties:
                        type: string
                      description: requiredResources maps the name of a requirement
                        to the id of a read. The function gets its objects without
                        asking.
                      type: object
                  required:
                  - function
                  - name
                  type: object
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              successfulRunsHistoryLimit:
                description: |-
                  successfulRunsHistoryLimit is how many successful or skipped runs are kept for each object. The runs for single instances go with the
                  run over all of them. The default is 3.
                format: int32
                maximum: 30
                minimum: 1
                type: integer
              suspend:
                description: suspend keeps schedules and changes from starting runs.
                  Runs that have begun go on, and krop run still starts one.
                type: boolean
              timeZone:
                description: |-
                  timeZone of the schedule, such as Europe/Berlin. The default is UTC. If the schedule names hours, a time that a change of the clocks
                  skips runs at the change, and a time that it repeats runs once.
                maxLength: 64
                type: string
              watch:
                description: |-
                  watch starts a run when one of these objects is created or changed. Functions get it as ops.crossplane.io/watched-resource or,
                  if for is set, as krop.opendefense.cloud/changed-resource.
                properties:
                  apiVersion:
                    description: apiVersion of the objects, such as v1 or batch/v1.
                    maxLength: 317
                    minLength: 1
                    type: string
                  host:
                    description: |-
                      host is the name of a Host in this workspace, for the target host. The default is the instance's host or, for watch and without
                      for, the administrator's.
                    maxLength: 253
                    type: string
                  kind:
                    description: kind of the objects.
                    maxLength: 63
                    minLength: 1
                    type: string
                  name:
                    description: name of one object.
                    maxLength: 253
                    type: string
                  namespace:
                    description: namespace of the objects. For reads and writes, the
                      default is the instance's, or its isolated one on a host. Otherwise
                      it is any.
                    maxLength: 63
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  selector:
                    description: selector selects objects by their labels.
                    properties:
                      matchExpressions:
                        description: matchExpressions is a list of label selector
                          requirements. The requirements are ANDed.
                        items:
                          description: |-
                            A label selector requirement is a selector that contains values, a key, and an operator that
                            relates the key and values.
                          properties:
                            key:
                              description: key is the label key that the selector
                                applies to.
                              type: string
                            operator:
                              description: |-
                                operator represents a key's relationship to a set of values.
                                Valid operators are In, NotIn, Exists and DoesNotExist.
                              type: string
                            values:
                              description: |-
                                values is an array of string values. If the operator is In or NotIn,
                                the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                the values array must be empty. This array is replaced during a strategic
                                merge patch.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - key
                          - operator
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      matchLabels:
                        additionalProperties:
                          type: string
                        description: |-
                          matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                          map is equivalent to an element of matchExpressions, whose key field is "key", the
                          operator is "In", and the values array contains only "value". The requirements are ANDed.
                        type: object
                    type: object
                    x-kubernetes-map-type: atomic
                  target:
                    description: target is provider (the default), host or consumer.
                      With for, host is the instance's host, and consumer its workspace.
                    enum:
                    - consumer
                    - provider
                    - host
                    type: string
                required:
                - apiVersion
                - kind
                type: object
              watchAlso:
                description: |-
                  watchAlso starts more runs: one for each watched object that has had none yet (Existing), and one for each that is gone (Deleted).
                  Of a deleted object, functions get apiVersion, kind, namespace, name, uid and a deletionTimestamp.
                items:
                  description: WatchedState is a state of a watched object that starts
                    a run only if the Operation asks for it.
                  enum:
                  - Existing
                  - Deleted
                  type: string
                maxItems: 2
                type: array
                x-kubernetes-list-type: set
              when:
                description: |-
                  when is a ${} condition of the variable object. While it is false or reads a missing field, a change waits, and other runs skip
                  the instance.
                maxLength: 4096
                type: string
              writes:
                description: |-
                  writes are all kinds that functions may return. An object goes to the entry with its kind and namespace, or else to the first one
                  with its kind.
                items:
                  description: |-
                    OperationWrite lets functions create objects of a kind. They may also change the instance, its children, what earlier runs have
                    created, and objects that are watched or read, unless other tenants may share them. Such a change removes no field.
                  properties:
                    apiVersion:
                      description: apiVersion of the objects, such as v1 or batch/v1.
                      maxLength: 317
                      minLength: 1
                      type: string
                    exactNames:
                      description: |-
                        exactNames keeps the names that functions return. Otherwise, new objects get a hash of the run appended on a host and, with for, in
                        this workspace. Objects without a name always get one. A name that ends with the suffix in the run's context is always kept.
                      type: boolean
                    holdsData:
                      description: holdsData keeps the objects that a run has created
                        when the run is deleted. The default is true, except for Jobs
                        and Pods.
                      type: boolean
                    host:
                      description: |-
                        host is the name of a Host in this workspace, for the target host. The default is the instance's host or, for watch and without
                        for, the administrator's.
                      maxLength: 253
                      type: string
                    kind:
                      description: kind of the objects.
                      maxLength: 63
                      minLength: 1
                      type: string
                    namespace:
                      description: namespace of the objects. For reads and writes,
                        the default is the instance's, or its isolated one on a host.
                        Otherwise it is any.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    target:
                      description: target is provider (the default), host or consumer.
                        With for, host is the instance's host, and consumer its workspace.
                      enum:
                      - consumer
                      - provider
                      - host
                      type: string
                    wait:
                      description: wait keeps the run active until these objects,
                        which must be Jobs, have finished. The run fails if one fails.
                      type: boolean
                  required:
                  - apiVersion
                  - kind
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
            required:
            - steps
            type: object
          status:
            description: status says what has run.
            properties:
              active:
                description: active is how many runs are pending or running, without
                  those that are part of another.
                format: int32
                type: integer
              conditions:
                description: |-
                  conditions describe the Operation. Ready says whether runs can start and work. Succeeded is about the last finished run. Throttled
                  is true while changes
                  wait because the operation keeps triggering itself. Failing is true from a failed run for an object until a successful one. Overdue
                  is true while a run has not started or finished in time, or has skipped an instance that still needs one.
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
              handled:
                description: handled are the periods whose scheduled times start no
                  run any more, even if the clock is set back.
                items:
                  description: Period includes both of its ends.
                  properties:
                    from:
                      description: from is the first second of the period.
                      format: date-time
                      type: string
                    to:
                      description: to is the last second of the period.
                      format: date-time
                      type: string
                  required:
                  - from
                  - to
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              hostExemptions:
                description: |-
                  hostExemptions is what the Operation keeps using on the shared host, although it is not open to the provider. It is absent if an
                  earlier release has stored the spec, whose namespaces then count.
                properties:
                  lists:
                    description: lists are the resources that it lists in all namespaces,
                      such as configmaps.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  namespaces:
                    description: namespaces are those in which it reads and writes.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              lastRun:
                description: lastRun is the newest run that is neither a dry run nor
                  part of another.
                properties:
                  name:
                    description: name of the OperationRun.
                    type: string
                  state:
                    description: state of the OperationRun.
                    type: string
                required:
                - name
                - state
                type: object
              lastScheduleTime:
                description: lastScheduleTime is the scheduled time of the last run
                  that the schedule has started or, without a trigger, when the one
                  run began.
                format: date-time
                type: string
              lastSuccessfulTime:
                description: lastSuccessfulTime is when a run has last succeeded.
                format: date-time
                type: string
              nextScheduleTime:
                description: nextScheduleTime is when the schedule is due next.
                format: date-time
                type: string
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
              trigger:
                description: trigger is a hash of the schedule, or of what is watched,
                  for which krop has recorded the starting point.
                type: string
              triggerRemoved:
                description: triggerRemoved says that the Operation has had a trigger.
                  Without one, it runs only on request.
                type: boolean
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
