---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: operationruns.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    kind: OperationRun
    listKind: OperationRunList
    plural: operationruns
    singular: operationrun
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.operation
      name: Operation
      type: string
    - jsonPath: .spec.trigger
      name: Trigger
      type: string
    - jsonPath: .spec.instance.cluster
      name: Consumer
      type: string
    - jsonPath: .spec.instance.name
      name: Instance
      type: string
    - jsonPath: .status.state
      name: State
      type: string
    - jsonPath: .status.attempts
      name: Attempts
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.dryRun
      name: Dry Run
      priority: 1
      type: boolean
    - jsonPath: .status.message
      name: Message
      priority: 1
      type: string
    - jsonPath: .spec.instance.workspace
      name: Workspace
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          OperationRun is one run of an Operation. Only krop writes it, and deleting it cancels it. A run over all instances has one more run for
          each of them.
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
            description: spec says what started the run, and which object it is for.
            properties:
              change:
                description: change counts the changes of the instance or the watched
                  object that have started a run.
                format: int64
                type: integer
              dryRun:
                description: dryRun calls the functions and dry-runs the writes, but
                  makes none.
                type: boolean
              instance:
                description: instance identifies the instance that the run is for.
                properties:
                  cluster:
                    description: cluster is the logical cluster of an instance.
                    type: string
                  name:
                    description: name of the object.
                    type: string
                  namespace:
                    description: namespace of the object, if it has one.
                    type: string
                  uid:
                    description: uid of the object.
                    type: string
                  workspace:
                    description: workspace is the path of that cluster, if krop has
                      seen a binding there.
                    type: string
                required:
                - name
                type: object
              operation:
                description: operation is the name of the Operation.
                type: string
              operationUID:
                description: operationUID is the UID of the Operation.
                type: string
              parent:
                description: parent is the run over all instances that this one is
                  part of.
                type: string
              time:
                description: time is the scheduled time, or else when krop has seen
                  the trigger.
                format: date-time
                type: string
              trigger:
                description: 'trigger says what has started the run: Once, Schedule,
                  Change or Request.'
                type: string
              valueHash:
                description: valueHash is a keyed hash of the changed value.
                type: string
              watched:
                description: watched is the object that has changed.
                properties:
                  cluster:
                    description: cluster is the logical cluster of an instance.
                    type: string
                  name:
                    description: name of the object.
                    type: string
                  namespace:
                    description: namespace of the object, if it has one.
                    type: string
                  uid:
                    description: uid of the object.
                    type: string
                  workspace:
                    description: workspace is the path of that cluster, if krop has
                      seen a binding there.
                    type: string
                required:
                - name
                type: object
              watchedDeleted:
                description: watchedDeleted says that the change is the deletion of
                  that object.
                type: boolean
            required:
            - operation
            - operationUID
            - time
            - trigger
            type: object
          status:
            description: status has the progress and the results of the run.
            properties:
              answer:
                description: answer has the content of the objects in writes until
                  the run has finished, encrypted with a key that no API serves.
                format: byte
                type: string
              attempts:
                description: attempts is the number of attempts so far.
                format: int32
                type: integer
              completionTime:
                description: completionTime is when the run has finished.
                format: date-time
                type: string
              conditions:
                description: conditions include Succeeded once the run has finished.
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
              deadline:
                description: deadline is when the run fails unless it has finished.
                  A run over all instances has no deadline, but each of its parts
                  has one.
                format: date-time
                type: string
              instances:
                description: instances counts the runs that are part of this one.
                properties:
                  failed:
                    description: failed is the number of instances for which the run
                      has failed.
                    format: int32
                    type: integer
                  skipped:
                    description: skipped is the number of instances that the run has
                      left out. They may have no run of their own.
                    format: int32
                    type: integer
                  succeeded:
                    description: succeeded is the number of instances for which the
                      run has succeeded.
                    format: int32
                    type: integer
                  total:
                    description: total is the number of selected instances.
                    format: int32
                    type: integer
                required:
                - failed
                - skipped
                - succeeded
                - total
                type: object
              message:
                description: message explains the state, or why the last attempt has
                  failed.
                type: string
              nextAttemptTime:
                description: nextAttemptTime is set while the run waits after a failed
                  attempt.
                format: date-time
                type: string
              outputs:
                description: outputs has an entry for each step that has returned
                  an output.
                items:
                  description: RunOutput is the output of a step.
                  properties:
                    output:
                      description: output is what the function has returned.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    step:
                      description: step is the name of the step.
                      type: string
                  required:
                  - output
                  - step
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              reason:
                description: reason is RunWaiting while the message says what the
                  run waits for, and RunDeadlineExceeded if it has run out of time.
                type: string
              results:
                description: results are the functions' messages.
                items:
                  description: RunResult is a message of a function.
                  properties:
                    forConsumer:
                      description: forConsumer says that the instance's event has
                        the message too.
                      type: boolean
                    message:
                      description: message is the text that the function has returned.
                      type: string
                    step:
                      description: step is the name of the step.
                      type: string
                    warning:
                      description: warning is set for all severities but normal.
                      type: boolean
                  required:
                  - message
                  - step
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              startTime:
                description: startTime is when the first attempt has begun.
                format: date-time
                type: string
              state:
                description: state is Pending, Running, Succeeded, Failed, Skipped
                  or Cancelled.
                type: string
              writes:
                description: writes are the objects that the functions have returned.
                  They are listed before the first one is written.
                items:
                  description: RunWrite is an object that a run writes.
                  properties:
                    action:
                      description: action is Create, Update of what an earlier run
                        has created, or Patch of the instance, a child, or what is
                        watched or read.
                      type: string
                    apiVersion:
                      description: apiVersion of the object.
                      type: string
                    deletedWithRun:
                      description: deletedWithRun says that the object belongs to
                        the run, and holds no data.
                      type: boolean
                    export:
                      description: export is the APIExport through which krop reaches
                        an object in a consumer's workspace.
                      type: string
                    host:
                      description: host is the provider's Host that has the object,
                        if it is on one.
                      type: string
                    kind:
                      description: kind of the object.
                      type: string
                    name:
                      description: name of the object.
                      type: string
                    namespace:
                      description: namespace of the object, if it has one.
                      type: string
                    resource:
                      description: resource is the plural resource name of the kind.
                      type: string
                    target:
                      description: target is the plane of the object.
                      enum:
                      - consumer
                      - provider
                      - host
                      type: string
                    uid:
                      description: uid of the object, once it is known.
                      type: string
                    wait:
                      description: wait says that the run waits until the Job has
                        finished.
                      type: boolean
                    written:
                      description: written says that the write was made.
                      type: boolean
                  required:
                  - action
                  - apiVersion
                  - kind
                  - name
                  - resource
                  - target
                  type: object
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
