---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: resourcegraphdefinitions.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    categories:
    - krop
    kind: ResourceGraphDefinition
    listKind: ResourceGraphDefinitionList
    plural: resourcegraphdefinitions
    shortNames:
    - rgd
    singular: resourcegraphdefinition
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.schema.kind
      name: Kind
      type: string
    - jsonPath: .status.exportedAPI
      name: Export
      type: string
    - jsonPath: .status.revision
      name: Revision
      type: integer
    - jsonPath: .status.rollout.state
      name: Rollout
      type: string
    - jsonPath: .status.instances
      name: Instances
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
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          ResourceGraphDefinition is a blueprint: it describes a kind of API and the resources that every
          instance of that kind is composed of. krop compiles it when it is applied, refuses it with all of
          its errors if it does not compile, and publishes it as an APIExport of the same workspace.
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
            description: spec is what the provider wants to offer.
            properties:
              dataPolicy:
                description: dataPolicy says what happens to objects that hold data
                  when the instance no longer wants them, and what consumers may choose.
                properties:
                  allowed:
                    description: allowed is what instances may choose by the annotation
                      krop.opendefense.cloud/data-policy, beside the default.
                    items:
                      description: DeletionPolicy says what happens to a child that
                        its instance no longer wants.
                      enum:
                      - Delete
                      - Orphan
                      - Retain
                      type: string
                    maxItems: 3
                    type: array
                    x-kubernetes-list-type: set
                  default:
                    description: 'default is what happens unless the instance chooses
                      something else: Delete if it is not set.'
                    enum:
                    - Delete
                    - Orphan
                    - Retain
                    type: string
                type: object
                x-kubernetes-map-type: atomic
              defaultClaims:
                description: |-
                  defaultClaims says what a binding grants if a WorkspaceType creates it. With Own, the default, it grants what krop bind does:
                  only the blueprint's own objects, wherever that is enough. With All, it grants all objects of each claimed resource.
                enum:
                - All
                - Own
                type: string
              defaultInstance:
                description: |-
                  defaultInstance makes krop create one instance, with the schema's defaults, in each workspace that binds the API. The kind must
                  be cluster-scoped.
                properties:
                  name:
                    description: name of the instance, such as default.
                    type: string
                required:
                - name
                type: object
                x-kubernetes-map-type: atomic
              defaultTarget:
                description: defaultTarget is the target of resources that have none.
                  The default is consumer.
                enum:
                - consumer
                - provider
                - host
                type: string
              hosts:
                description: hosts says on which cluster, and in which namespaces,
                  the resources with target host are.
                properties:
                  names:
                    description: |-
                      names are Hosts of this workspace. The blueprint is compiled against the kinds of the first one. Without names, it uses the
                      administrator's host.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  namespaceLabels:
                    additionalProperties:
                      type: string
                    description: namespaceLabels are set on each isolated namespace
                      before its first child, such as those of Pod Security.
                    maxProperties: 32
                    type: object
                  namespaceObjects:
                    description: |-
                      namespaceObjects are created in each isolated namespace before its first child, such as a ResourceQuota or a NetworkPolicy. They
                      have no expressions, and belong to no instance. krop never deletes them.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  namespaces:
                    description: |-
                      namespaces says where children go on the host. AsWritten uses the template's namespace. With Isolated, krop creates
                      namespaces that no other consumer shares. The default is Isolated if resources on the host need a namespace, none names one, and
                      the pipeline has no composite.
                    enum:
                    - AsWritten
                    - Isolated
                    type: string
                  select:
                    description: |-
                      select is a ${} expression over schema that gives one of the names. Without it, a new instance gets the first Host that is
                      not unschedulable. An instance stays on its host when the expression changes.
                    type: string
                type: object
                x-kubernetes-map-type: atomic
              limits:
                description: limits bound what one consumer may have of the API.
                properties:
                  children:
                    description: children that all instances of a consumer's workspace
                      may have together, by plane.
                    properties:
                      consumer:
                        description: consumer is the maximum number of children in
                          the consumer's workspace.
                        format: int32
                        minimum: 0
                        type: integer
                      host:
                        description: host is the maximum number of children on the
                          host cluster.
                        format: int32
                        minimum: 0
                        type: integer
                      provider:
                        description: provider is the maximum number of children in
                          the provider's workspace.
                        format: int32
                        minimum: 0
                        type: integer
                    type: object
                  instances:
                    description: instances is the maximum number of instances in a
                      consumer's workspace.
                    format: int32
                    minimum: 0
                    type: integer
                type: object
              pipeline:
                description: pipeline computes objects with composition functions.
                  Resources with produced say where these objects go.
                properties:
                  composite:
                    description: |-
                      composite runs the pipeline by Crossplane's rules. Functions get a composite resource whose name is unique across consumers, and
                      the connection details of its children. A child is only ready if a function says so.
                    properties:
                      connectionSecretKeys:
                        description: connectionSecretKeys are the connection details
                          that reach the consumer. The default is all of them.
                        items:
                          type: string
                        type: array
                        x-kubernetes-list-type: atomic
                      connectionSecretsNamespace:
                        description: |-
                          connectionSecretsNamespace is the namespace that functions see in the composite's writeConnectionSecretToRef. The default is the
                          instance's isolated namespace.
                        type: string
                      isolate:
                        description: |-
                          isolate keeps what a claim refers to within its consumer. Selectors that are made from its values match only this consumer's
                          objects, and the Secrets that it names are in its isolated namespace. Instances that exist already stay as they are.
                        type: boolean
                      kind:
                        description: kind of the composite. The default is the instance's.
                        type: string
                      scope:
                        description: |-
                          scope of the composite. The default is the instance's. LegacyCluster is a composite of Crossplane v1: a namespaced instance is
                          its claim.
                        enum:
                        - Namespaced
                        - Cluster
                        - LegacyCluster
                        type: string
                    type: object
                  reads:
                    description: reads are the ids of the resources whose objects
                      functions may ask for. Functions can't read anything else.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  steps:
                    description: steps run in this order. Each one gets what the one
                      before has returned.
                    items:
                      description: PipelineStep is one call of a function.
                      properties:
                        credentials:
                          additionalProperties:
                            type: string
                          description: credentials maps the name of a credential to
                            the id of a resource that is one Secret. The function
                            gets its data.
                          type: object
                        function:
                          description: function is the name of a Function in the blueprint's
                            workspace. With composite, auto-ready is built in.
                          type: string
                        includeWhen:
                          description: includeWhen are ${} expressions that must all
                            be true for the step to run.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        input:
                          description: input is passed to the function as it is. krop
                            evaluates no ${} in it.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        name:
                          description: name identifies the step in messages. It is
                            unique in the pipeline.
                          type: string
                        requiredResources:
                          additionalProperties:
                            type: string
                          description: requiredResources maps the name of a requirement
                            to the id of a resource. The function gets its objects
                            without asking.
                          type: object
                        requiredSchemas:
                          additionalProperties:
                            type: string
                          description: |-
                            requiredSchemas maps the name of a requirement to the id of a resource, or to "schema" for the instance. The function gets the
                            OpenAPI schema of its kind without asking.
                          type: object
                      required:
                      - function
                      - name
                      type: object
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - steps
                type: object
                x-kubernetes-map-type: atomic
              resources:
                description: |-
                  resources are the objects that an instance is composed of. They may refer to each other with
                  ${id.path} expressions, which also gives the order in which they are written.
                items:
                  description: 'Resource is one node of the graph: an object that
                    krop writes, or one that it only reads.'
                  properties:
                    after:
                      description: |-
                        after are the ids of resources that must exist and satisfy their readyWhen before this one is written or read, unless
                        they are left out. They are deleted after this one.
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    beforeDeletion:
                      description: |-
                        beforeDeletion makes krop create the object when the instance is deleted, as for a last backup. The other children stay until it
                        is ready. Then it is released, unless it is a Job. If it fails, the instance's data becomes orphans.
                      properties:
                        timeout:
                          description: timeout is how long the other children wait
                            for it, such as 10m. The default is 1h, and the maximum
                            24h.
                          type: string
                      type: object
                    conflictPolicy:
                      description: |-
                        conflictPolicy says what to do if the object exists already and is not this instance's:
                        Fail (the default) refuses the write, Adopt takes the object over if nobody owns it.
                      enum:
                      - Fail
                      - Adopt
                      type: string
                    deletionPolicy:
                      description: |-
                        deletionPolicy says what happens to the object when the instance no longer wants it:
                        Delete (the default), or Orphan and Retain, which leave it in place.
                      enum:
                      - Delete
                      - Orphan
                      - Retain
                      type: string
                    expose:
                      description: |-
                        expose says what consumers may see of the object and its Pods, or do with them: messages, logs, portforward, exec and
                        run. By default, they only learn why it is not ready, as a reason from a fixed list.
                      items:
                        description: Exposure is something that consumers may see
                          of a child outside their workspace, or do with it.
                        enum:
                        - messages
                        - logs
                        - portforward
                        - exec
                        - run
                        type: string
                      type: array
                      x-kubernetes-list-type: set
                    externalFields:
                      description: |-
                        externalFields are fields that krop sets when it creates the object, and then leaves to other controllers, such
                        as spec.replicas for an autoscaler. Elements of lists are named: spec.template.spec.containers[web].image.
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    externalRef:
                      description: externalRef is an object to read. krop never writes,
                        labels or deletes it.
                      properties:
                        apiVersion:
                          description: apiVersion of the object, such as v1 or apps/v1.
                          type: string
                        kind:
                          description: kind of the object.
                          type: string
                        metadata:
                          description: metadata says which object, or which objects.
                          properties:
                            name:
                              description: name of the object. May hold ${} expressions.
                                Excludes selector.
                              type: string
                            namespace:
                              description: |-
                                namespace of the object. The default is the instance's, in the consumer's workspace and with isolated namespaces.
                                Elsewhere, a namespaced kind needs it. With a selector, empty means all namespaces.
                              type: string
                            selector:
                              description: 'selector picks objects by label: a label
                                selector, or one ${} expression that gives one. Excludes
                                name.'
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                        optional:
                          description: |-
                            optional lets the instance be ready while the object does not exist. Meanwhile, the resources that read it are neither created,
                            changed nor deleted, unless they list it in their own optional.
                          type: boolean
                      required:
                      - apiVersion
                      - kind
                      - metadata
                      type: object
                    forEach:
                      description: |-
                        forEach turns the resource into a collection: one object for every combination of the values.
                        Each entry maps one variable name to a ${} expression that gives a list.
                      items:
                        additionalProperties:
                          type: string
                        description: ForEachDimension maps one variable name to an
                          expression that gives a list.
                        maxProperties: 1
                        minProperties: 1
                        type: object
                      type: array
                    generate:
                      additionalProperties:
                        description: GeneratedValue is a random value of letters and
                          digits in a Secret.
                        properties:
                          length:
                            description: length is the number of characters. The default
                              is 32. A change applies to the next value that is generated.
                            format: int32
                            maximum: 1024
                            minimum: 8
                            type: integer
                          renewOn:
                            description: renewOn is a text that may hold ${} expressions.
                              Whenever its result changes, krop generates a new value.
                            type: string
                        type: object
                      description: |-
                        generate adds keys with random values to the template of a Secret. The values are stored only in that Secret, which
                        therefore holds data.
                      maxProperties: 64
                      type: object
                    holdsData:
                      description: |-
                        holdsData says whether the object, or what belongs to it, holds data that can't be made again. By default, that is so
                        for volumes, StatefulSets, Namespaces, CustomResourceDefinitions, and custom resources with a sign of state: the category
                        managed, a storage class or volume claim in their schema, or a finalizer. The table of known kinds adds more. Other custom
                        resources and kinds from an APIExport are assumed to hold data, so that an edit which drops one needs a consent.
                      type: boolean
                    id:
                      description: 'id names the resource in expressions: ${id.status.field}.
                        lowerCamelCase, unique in the blueprint.'
                      type: string
                    includeWhen:
                      description: includeWhen are ${} expressions that must all be
                        true for the resource to exist.
                      items:
                        type: string
                      type: array
                    naming:
                      description: |-
                        naming says how the object is named in the provider's workspace or on the host. By default, krop adds a hash to the
                        template's name.
                      properties:
                        exact:
                          description: |-
                            exact keeps the template's name as it is. The template has to make sure that no two instances have a child of the
                            same name: the second one is rejected.
                          type: boolean
                        maxLength:
                          description: maxLength is how long names may be, with prefix
                            and hash; 63 by default.
                          format: int32
                          maximum: 253
                          minimum: 20
                          type: integer
                        prefix:
                          description: prefix comes before the template's name.
                          maxLength: 40
                          pattern: ^[a-z0-9][-a-z0-9.]*$
                          type: string
                      type: object
                    optional:
                      description: |-
                        optional are the ids of resources that this one reads, but can do without. If includeWhen leaves one of them out, this
                        resource stays, and reads it as none: ${cache.?metadata.name.orValue("")}.
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    outsideData:
                      description: |-
                        outsideData is for an object that only names its data, as one for a database, a topic or a bucket does. The default comes from
                        the table of known kinds.
                      properties:
                        deletedWithChild:
                          description: |-
                            deletedWithChild says that the operator deletes the data together with the object, so that its name is free afterwards.
                            Otherwise, the name stays with its consumer, unless the table of known kinds shows that the data has gone.
                          type: boolean
                        names:
                          description: |-
                            names has the fields that name the data, such as spec.bucketName. Each value is reserved for one instance, and only changes if
                            somebody asks for it. An empty list says that no field names data.
                          items:
                            type: string
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: atomic
                      type: object
                    ports:
                      description: ports are the TCP ports of the Pods that consumers
                        may connect to. portforward in expose needs at least one.
                      items:
                        format: int32
                        type: integer
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: set
                    previousId:
                      description: previousId is an id that the resource had before
                        it was renamed. With it, the resource keeps its children.
                      type: string
                    produced:
                      description: produced takes objects of one kind from the pipeline.
                        In expressions, the resource is a list of them, sorted by
                        key.
                      properties:
                        after:
                          description: |-
                            after are the ids of resources that must exist and satisfy their readyWhen before these objects are written. They are deleted
                            after these objects.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        apiVersion:
                          description: apiVersion of the objects, such as v1 or apps/v1.
                          type: string
                        keys:
                          description: keys are patterns for the names under which
                            the pipeline returns the objects. * stands for any text.
                            The default is all keys.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        kind:
                          description: kind of the objects.
                          type: string
                        namespace:
                          description: |-
                            namespace of the objects, whatever the function says. The default is the instance's, in the consumer's workspace and with
                            isolated namespaces. Elsewhere, a namespaced kind needs it. May hold ${} expressions. With a cluster-scoped composite, the default
                            is the namespace that the function sets.
                          type: string
                      required:
                      - apiVersion
                      - kind
                      type: object
                    readyWhen:
                      description: |-
                        readyWhen are ${} expressions over this resource that must all be true before resources that
                        depend on it are written. Without any, those are written as soon as it exists, and the instance is Ready when the
                        resource's own status says that it is.
                      items:
                        type: string
                      type: array
                    repeatOn:
                      description: |-
                        repeatOn is a text that may hold ${} expressions, for updatePolicy RunOnce. A run that has succeeded is repeated whenever its
                        result changes, and for no other change of the template.
                      type: string
                    shared:
                      description: |-
                        shared says that all consumers may read whatever the externalRef finds in the provider's workspace or on the host. For
                        children, it says that consumers may have the same names outside the namespace, and select each other's objects.
                      type: boolean
                    target:
                      description: |-
                        target is the plane on which the resource lives: the consumer's workspace, the provider's workspace, or the host
                        cluster. The default is the blueprint's defaultTarget.
                      enum:
                      - consumer
                      - provider
                      - host
                      type: string
                    template:
                      description: template is the object to write. Any string in
                        it may hold ${} expressions.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    unique:
                      description: |-
                        unique has the fields that name something outside the object's namespace, such as spec.topicName or spec.rules[*].host. No two
                        consumers can have the same value. The default comes from the table of known kinds. An empty list reserves nothing.
                      items:
                        type: string
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    updatePolicy:
                      description: |-
                        updatePolicy says how the object follows a change of its template. InPlace (the default) updates it. Replace deletes it and
                        creates it again if an immutable field changes. RunOnce does so for each change, and does not create a finished object
                        again after it was cleaned up.
                      enum:
                      - InPlace
                      - Replace
                      - RunOnce
                      type: string
                  required:
                  - id
                  type: object
                  x-kubernetes-validations:
                  - message: exactly one of template, externalRef or produced must
                      be set
                    rule: 'has(self.produced) ? !has(self.template) && !has(self.externalRef)
                      : has(self.template) != has(self.externalRef)'
                type: array
                x-kubernetes-list-type: atomic
              rollout:
                description: rollout says how instances get a new revision of the
                  blueprint.
                properties:
                  approval:
                    description: approval is set by krop rollout approve.
                    properties:
                      revision:
                        description: revision is the only one that the approval counts
                          for.
                        format: int64
                        type: integer
                      stages:
                        description: stages are the names of the approved stages.
                        items:
                          type: string
                        maxItems: 11
                        type: array
                        x-kubernetes-list-type: atomic
                    required:
                    - revision
                    - stages
                    type: object
                  maxFailedConsumers:
                    description: |-
                      maxFailedConsumers is how many consumers may have instances that fail with the new revision before the rollout stops. The
                      other instances of such a consumer keep their revision. The default is 0: the rollout stops if any instance fails.
                    format: int32
                    maximum: 100
                    minimum: 0
                    type: integer
                  minReadySeconds:
                    description: |-
                      minReadySeconds is how long an instance must stay ready before the next step begins, if the revision has changed one of its
                      workloads or custom resources. A relapse starts the time again, and a second one stops the rollout. The default is 60, and 0
                      turns the wait off. The last step only waits if the field is set.
                    format: int32
                    minimum: 0
                    type: integer
                  paused:
                    description: paused keeps krop from moving further instances.
                    type: boolean
                  restartedAt:
                    description: |-
                      restartedAt is set by krop rollout restart. A new value makes a new revision with the same content, which is rolled out
                      from the first step.
                    format: date-time
                    type: string
                  stages:
                    description: |-
                      stages divide the instances into groups that get a new revision one after another. The steps run inside each. An instance
                      belongs to the first stage that matches it, and those that match none go last.
                    items:
                      description: RolloutStage is a group of instances that gets
                        a new revision before the later ones.
                      properties:
                        name:
                          description: name of the stage, such as staging.
                          type: string
                        namespaces:
                          description: namespaces are patterns for an instance's namespace,
                            such as test-*. Without the list, all namespaces match.
                          items:
                            maxLength: 63
                            type: string
                          maxItems: 100
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                        needsApproval:
                          description: needsApproval lets the stage begin only after
                            krop rollout approve.
                          type: boolean
                        soak:
                          description: soak is how long the stage's instances must
                            work with a new revision before the next stage begins,
                            such as 2h.
                          type: string
                        workspaces:
                          description: |-
                            workspaces are patterns for the path of an instance's workspace, such as root:*:staging. A * matches within one name of the
                            path. Without the list, all workspaces match.
                          items:
                            maxLength: 512
                            type: string
                          maxItems: 100
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - name
                      type: object
                    maxItems: 10
                    type: array
                    x-kubernetes-list-type: atomic
                  stepTimeout:
                    description: |-
                      stepTimeout is how long instances may take until they are ready again with the new revision, such as 5m. After that, the
                      rollout stops. The default is 10m.
                    type: string
                  steps:
                    description: |-
                      steps are how many instances get a new revision before the next step begins: numbers, or percentages of all instances.
                      The default is [1, "10%", "100%"], with at most a quarter of the instances restarting at a time. After the last step, all
                      others follow.
                    items:
                      anyOf:
                      - type: integer
                      - type: string
                      x-kubernetes-int-or-string: true
                    maxItems: 20
                    type: array
                    x-kubernetes-list-type: atomic
                  strategy:
                    description: |-
                      strategy is Latest or Manual. With Latest (the default), krop moves the instances to a new revision step by step. With
                      Manual, an instance keeps its revision until its annotation kro.run/graph-revision names another one.
                    enum:
                    - Latest
                    - Manual
                    type: string
                type: object
              schema:
                description: 'schema defines the kind that consumers use: its names,
                  its fields, its status.'
                properties:
                  additionalPrinterColumns:
                    description: |-
                      additionalPrinterColumns are the columns of kubectl get. If set, krop's default columns are left out, except for
                      the one that says what an instance waits for.
                    items:
                      description: CustomResourceColumnDefinition specifies a column
                        for server side printing.
                      properties:
                        description:
                          description: description is a human readable description
                            of this column.
                          type: string
                        format:
                          description: |-
                            format is an optional OpenAPI type definition for this column. The 'name' format is applied
                            to the primary identifier column to assist in clients identifying column is the resource name.
                            See https://github.com/OAI/OpenAPI-Specification/blob/master/versions/2.0.md#data-types for details.
                          type: string
                        jsonPath:
                          description: |-
                            jsonPath is a simple JSON path (i.e. with array notation) which is evaluated against
                            each custom resource to produce the value for this column.
                          type: string
                        name:
                          description: name is a human readable name for the column.
                          type: string
                        priority:
                          description: |-
                            priority is an integer defining the relative importance of this column compared to others. Lower
                            numbers are considered higher priority. Columns that may be omitted in limited space scenarios
                            should be given a priority greater than 0.
                          format: int32
                          type: integer
                        type:
                          description: |-
                            type is an OpenAPI type definition for this column.
                            See https://github.com/OAI/OpenAPI-Specification/blob/master/versions/2.0.md#data-types for details.
                          type: string
                      required:
                      - jsonPath
                      - name
                      - type
                      type: object
                    type: array
                  apiVersion:
                    description: apiVersion is the version of the published kind,
                      such as v1alpha1. It can only move forward, as from v1alpha1
                      to v1beta1.
                    pattern: ^v[0-9]+(alpha[0-9]+|beta[0-9]+)?$
                    type: string
                  categories:
                    description: categories are groups of kinds that kubectl get can
                      name, such as "all".
                    items:
                      maxLength: 63
                      pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                  description:
                    description: description tells consumers what the kind offers,
                      in kubectl explain and in the catalogue.
                    maxLength: 2048
                    type: string
                  from:
                    description: from takes more fields of spec and status from the
                      kind of a resource, with their descriptions, defaults and rules.
                    properties:
                      checksum:
                        description: |-
                          checksum identifies the subfields of the chosen fields, so that a new version of the kind cannot add any. It is required
                          if there are subfields. krop import writes it, and krop validate names it.
                        maxLength: 64
                        type: string
                      except:
                        description: except leaves out parts of the chosen fields.
                          Its paths begin with spec or status.
                        items:
                          type: string
                        maxItems: 1024
                        type: array
                        x-kubernetes-list-type: atomic
                      namespaces:
                        description: |-
                          namespaces says what a namespace means that a consumer writes into a reference, such as passwordSecretRef.namespace. With
                          Isolated, it is the consumer's own on the host. The default, AsWritten, passes it on.
                        enum:
                        - AsWritten
                        - Isolated
                        type: string
                      resource:
                        description: resource is the id of a resource that has the
                          template of a custom resource, and no forEach.
                        type: string
                      spec:
                        description: |-
                          spec has the paths below the kind's spec that consumers can set. krop adds their values to the template. If the kind has
                          no spec, the paths begin at its top level.
                        items:
                          type: string
                        maxItems: 1024
                        type: array
                        x-kubernetes-list-type: atomic
                      status:
                        description: |-
                          status has the paths below the kind's status that krop copies to the instance. The path conditions adds the object's
                          conditions, except for the types that the instance has itself.
                        items:
                          type: string
                        maxItems: 1024
                        type: array
                        x-kubernetes-list-type: atomic
                    required:
                    - resource
                    type: object
                  group:
                    default: kro.run
                    description: group is the API group of the published kind. Immutable.
                    type: string
                    x-kubernetes-validations:
                    - message: group is immutable
                      rule: self == oldSelf
                  kept:
                    description: kept has what later revisions had added to the API.
                      A rollback sets it, so that consumers keep their values.
                    properties:
                      fields:
                        description: |-
                          fields are those of the revisions that were rolled back. The API also has each of them that schema.spec lacks, as an optional
                          field. The first definition of a field counts.
                        items:
                          description: SpecFields describes the spec of instances.
                          properties:
                            from:
                              description: from takes more fields from the kind of
                                a resource.
                              properties:
                                checksum:
                                  description: |-
                                    checksum identifies the subfields of the chosen fields, so that a new version of the kind cannot add any. It is required
                                    if there are subfields. krop import writes it, and krop validate names it.
                                  maxLength: 64
                                  type: string
                                except:
                                  description: except leaves out parts of the chosen
                                    fields. Its paths begin with spec or status.
                                  items:
                                    type: string
                                  maxItems: 1024
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaces:
                                  description: |-
                                    namespaces says what a namespace means that a consumer writes into a reference, such as passwordSecretRef.namespace. With
                                    Isolated, it is the consumer's own on the host. The default, AsWritten, passes it on.
                                  enum:
                                  - AsWritten
                                  - Isolated
                                  type: string
                                resource:
                                  description: resource is the id of a resource that
                                    has the template of a custom resource, and no
                                    forEach.
                                  type: string
                                spec:
                                  description: |-
                                    spec has the paths below the kind's spec that consumers can set. krop adds their values to the template. If the kind has
                                    no spec, the paths begin at its top level.
                                  items:
                                    type: string
                                  maxItems: 1024
                                  type: array
                                  x-kubernetes-list-type: atomic
                                status:
                                  description: |-
                                    status has the paths below the kind's status that krop copies to the instance. The path conditions adds the object's
                                    conditions, except for the types that the instance has itself.
                                  items:
                                    type: string
                                  maxItems: 1024
                                  type: array
                                  x-kubernetes-list-type: atomic
                              required:
                              - resource
                              type: object
                            spec:
                              description: spec describes the fields, in SimpleSchema.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            types:
                              description: types are the SimpleSchema types that spec
                                can name.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                        maxItems: 8
                        type: array
                        x-kubernetes-list-type: atomic
                      readAs:
                        description: readAs is set if the resources were written for
                          one of previousVersions. They read instances in that version.
                        properties:
                          apiVersion:
                            description: apiVersion is the version, such as v1alpha1.
                            type: string
                          from:
                            description: from takes more fields from the kind of a
                              resource.
                            properties:
                              checksum:
                                description: |-
                                  checksum identifies the subfields of the chosen fields, so that a new version of the kind cannot add any. It is required
                                  if there are subfields. krop import writes it, and krop validate names it.
                                maxLength: 64
                                type: string
                              except:
                                description: except leaves out parts of the chosen
                                  fields. Its paths begin with spec or status.
                                items:
                                  type: string
                                maxItems: 1024
                                type: array
                                x-kubernetes-list-type: atomic
                              namespaces:
                                description: |-
                                  namespaces says what a namespace means that a consumer writes into a reference, such as passwordSecretRef.namespace. With
                                  Isolated, it is the consumer's own on the host. The default, AsWritten, passes it on.
                                enum:
                                - AsWritten
                                - Isolated
                                type: string
                              resource:
                                description: resource is the id of a resource that
                                  has the template of a custom resource, and no forEach.
                                type: string
                              spec:
                                description: |-
                                  spec has the paths below the kind's spec that consumers can set. krop adds their values to the template. If the kind has
                                  no spec, the paths begin at its top level.
                                items:
                                  type: string
                                maxItems: 1024
                                type: array
                                x-kubernetes-list-type: atomic
                              status:
                                description: |-
                                  status has the paths below the kind's status that krop copies to the instance. The path conditions adds the object's
                                  conditions, except for the types that the instance has itself.
                                items:
                                  type: string
                                maxItems: 1024
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - resource
                            type: object
                          spec:
                            description: spec describes the fields, in SimpleSchema.
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          types:
                            description: types are the SimpleSchema types that spec
                              can name.
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        required:
                        - apiVersion
                        type: object
                      status:
                        description: status lists fields of the status that stay declared,
                          without a type or a value.
                        items:
                          description: KeptStatusField is a field of the status that
                            no expression computes.
                          properties:
                            path:
                              description: path has the names that lead from status
                                to the field, without the indexes of lists.
                              items:
                                type: string
                              minItems: 1
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - path
                          type: object
                        maxItems: 1024
                        type: array
                        x-kubernetes-list-type: atomic
                    type: object
                  kind:
                    description: kind is the name of the published kind, in PascalCase.
                      Immutable.
                    pattern: ^[A-Z][a-zA-Z0-9]{0,62}$
                    type: string
                    x-kubernetes-validations:
                    - message: kind is immutable
                      rule: self == oldSelf
                  metadata:
                    description: metadata has labels and annotations for the published
                      schema and the APIExport, and the rule for names of instances.
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: annotations of the published schema and export.
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: labels of the published schema and export.
                        type: object
                      validation:
                        description: validation restricts the metadata of new instances.
                        properties:
                          name:
                            description: |-
                              name is the rule for metadata.name, as markers of SimpleSchema without a type, such as maxLength=30.
                              It can have minLength, maxLength, pattern, enum, validation and message. Instances that exist keep their names.
                            type: string
                        type: object
                    type: object
                  plural:
                    description: |-
                      plural is the name of the published resource, in lower case. Immutable.
                      The default is the English plural of kind.
                    maxLength: 63
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    type: string
                    x-kubernetes-validations:
                    - message: plural is immutable
                      rule: self == oldSelf
                  previousVersions:
                    description: previousVersions are earlier versions of the kind
                      that clients can still use, or that instances are still stored
                      in.
                    items:
                      description: |-
                        PreviousVersion is an earlier version of the published kind. Clients can go on using it: krop converts their requests. Its status
                        has the same fields as that of schema.apiVersion.
                      properties:
                        apiVersion:
                          description: apiVersion is the earlier version, such as
                            v1alpha1.
                          pattern: ^v[0-9]+(alpha[0-9]+|beta[0-9]+)?$
                          type: string
                        conversion:
                          description: conversion says how fields of the spec are
                            converted. Fields that have the same name and type in
                            both versions need nothing.
                          properties:
                            fromCurrent:
                              description: |-
                                fromCurrent has the fields of this version that are made of those of schema.apiVersion:
                                {"storageGB": "${schema.spec.storage.size}"}.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            toCurrent:
                              description: |-
                                toCurrent has the fields of schema.apiVersion that are made of this version's:
                                {"storage": {"size": "${schema.spec.storageGB}"}}.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                        deprecated:
                          description: deprecated versions answer with a warning that
                            names the version to use instead.
                          type: boolean
                        served:
                          description: served can be set to false to find out who
                            still uses the version before it is removed.
                          type: boolean
                        spec:
                          description: spec describes the fields of this version,
                            in SimpleSchema.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        types:
                          description: types are reusable SimpleSchema types that
                            spec can name; by default, those of the schema.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                      required:
                      - apiVersion
                      type: object
                    maxItems: 8
                    type: array
                    x-kubernetes-list-map-keys:
                    - apiVersion
                    x-kubernetes-list-type: map
                  scale:
                    description: scale adds the scale subresource, which kubectl scale
                      and autoscalers use.
                    properties:
                      labelSelectorPath:
                        description: |-
                          labelSelectorPath defines the JSON path inside of a custom resource that corresponds to Scale `status.selector`.
                          Only JSON paths without the array notation are allowed.
                          Must be a JSON Path under `.status` or `.spec`.
                          Must be set to work with HorizontalPodAutoscaler.
                          The field pointed by this JSON path must be a string field (not a complex selector struct)
                          which contains a serialized label selector in string form.
                          More info: https://kubernetes.io/docs/tasks/access-kubernetes-api/custom-resources/custom-resource-definitions#scale-subresource
                          If there is no value under the given path in the custom resource, the `status.selector` value in the `/scale`
                          subresource will default to the empty string.
                        type: string
                      specReplicasPath:
                        description: |-
                          specReplicasPath defines the JSON path inside of a custom resource that corresponds to Scale `spec.replicas`.
                          Only JSON paths without the array notation are allowed.
                          Must be a JSON Path under `.spec`.
                          If there is no value under the given path in the custom resource, the `/scale` subresource will return an error on GET.
                        type: string
                      statusReplicasPath:
                        description: |-
                          statusReplicasPath defines the JSON path inside of a custom resource that corresponds to Scale `status.replicas`.
                          Only JSON paths without the array notation are allowed.
                          Must be a JSON Path under `.status`.
                          If there is no value under the given path in the custom resource, the `status.replicas` value in the `/scale` subresource
                          will default to 0.
                        type: string
                    required:
                    - specReplicasPath
                    - statusReplicasPath
                    type: object
                  scope:
                    default: Namespaced
                    description: scope is Namespaced or Cluster. Immutable.
                    enum:
                    - Namespaced
                    - Cluster
                    type: string
                    x-kubernetes-validations:
                    - message: scope is immutable
                      rule: self == oldSelf
                  selectableFields:
                    description: selectableFields are the fields of spec and status
                      that field selectors can name.
                    items:
                      description: SelectableField specifies the JSON path of a field
                        that may be used with field selectors.
                      properties:
                        jsonPath:
                          description: |-
                            jsonPath is a simple JSON path which is evaluated against each custom resource to produce a
                            field selector value.
                            Only JSON paths without the array notation are allowed.
                            Must point to a field of type string, boolean or integer. Types with enum values
                            and strings with formats are allowed.
                            If jsonPath refers to absent field in a resource, the jsonPath evaluates to an empty string.
                            Must not point to metdata fields.
                            Required.
                          type: string
                      required:
                      - jsonPath
                      type: object
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                  shortNames:
                    description: shortNames are aliases of the kind for kubectl.
                    items:
                      maxLength: 63
                      pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                  spec:
                    description: |-
                      spec describes the fields that a consumer sets, in SimpleSchema:
                      {"size": "integer | default=1 minimum=1"}.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  status:
                    description: |-
                      status describes the fields that krop fills in, each a ${} expression over the resources:
                      {"endpoint": "${server.status.endpoint}"}.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  types:
                    description: types are reusable SimpleSchema types that spec can
                      name.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  validations:
                    description: validations are rules for the whole spec, as in a
                      CRD's x-kubernetes-validations. self is the spec.
                    items:
                      description: ValidationRule describes a validation rule written
                        in the CEL expression language.
                      properties:
                        fieldPath:
                          description: |-
                            fieldPath represents the field path returned when the validation fails.
                            It must be a relative JSON path (i.e. with array notation) scoped to the location of this x-kubernetes-validations extension in the schema and refer to an existing field.
                            e.g. when validation checks if a specific attribute `foo` under a map `testMap`, the fieldPath could be set to `.testMap.foo`
                            If the validation checks two lists must have unique attributes, the fieldPath could be set to either of the list: e.g. `.testList`
                            It does not support list numeric index.
                            It supports child operation to refer to an existing field currently. Refer to [JSONPath support in Kubernetes](https://kubernetes.io/docs/reference/kubectl/jsonpath/) for more info.
                            Numeric index of array is not supported.
                            For field name which contains special characters, use `['specialName']` to refer the field name.
                            e.g. for attribute `foo.34$` appears in a list `testList`, the fieldPath could be set to `.testList['foo.34$']`
                          type: string
                        message:
                          description: |-
                            Message represents the message displayed when validation fails. The message is required if the Rule contains
                            line breaks. The message must not contain line breaks.
                            If unset, the message is "failed rule: {Rule}".
                            e.g. "must be a URL with the host matching spec.host"
                          type: string
                        messageExpression:
                          description: |-
                            MessageExpression declares a CEL expression that evaluates to the validation failure message that is returned when this rule fails.
                            Since messageExpression is used as a failure message, it must evaluate to a string.
                            If both message and messageExpression are present on a rule, then messageExpression will be used if validation
                            fails. If messageExpression results in a runtime error, the runtime error is logged, and the validation failure message is produced
                            as if the messageExpression field were unset. If messageExpression evaluates to an empty string, a string with only spaces, or a string
                            that contains line breaks, then the validation failure message will also be produced as if the messageExpression field were unset, and
                            the fact that messageExpression produced an empty string/string with only spaces/string with line breaks will be logged.
                            messageExpression has access to all the same variables as the rule; the only difference is the return type.
                            Example:
                            "x must be less than max ("+string(self.max)+")"
                          type: string
                        optionalOldSelf:
                          description: |-
                            optionalOldSelf is used to opt a transition rule into evaluation
                            even when the object is first created, or if the old object is
                            missing the value.

                            When enabled `oldSelf` will be a CEL optional whose value will be
                            `None` if there is no old value, or when the object is initially created.

                            You may check for presence of oldSelf using `oldSelf.hasValue()` and
                            unwrap it after checking using `oldSelf.value()`. Check the CEL
                            documentation for Optional types for more information:
                            https://pkg.go.dev/github.com/google/cel-go/cel#OptionalTypes

                            May not be set unless `oldSelf` is used in `rule`.
                          type: boolean
                        reason:
                          description: |-
                            reason provides a machine-readable validation failure reason that is returned to the caller when a request fails this validation rule.
                            The HTTP status code returned to the caller will match the reason of the reason of the first failed validation rule.
                            The currently supported reasons are: "FieldValueInvalid", "FieldValueForbidden", "FieldValueRequired", "FieldValueDuplicate".
                            If not set, default to use "FieldValueInvalid".
                            All future added reasons must be accepted by clients when reading this value and unknown reasons should be treated as FieldValueInvalid.
                          type: string
                        rule:
                          description: "Rule represents the expression which will
                            be evaluated by CEL.\nref: https://github.com/google/cel-spec\nThe
                            Rule is scoped to the location of the x-kubernetes-validations
                            extension in the schema.\nThe `self` variable in the CEL
                            expression is bound to the scoped value.\nExample:\n-
                            Rule scoped to the root of a resource with a status subresource:
                            {\"rule\": \"self.status.actual <= self.spec.maxDesired\"}\n\nIf
                            the Rule is scoped to an object with properties, the accessible
                            properties of the object are field selectable\nvia `self.field`
                            and field presence can be checked via `has(self.field)`.
                            Null valued fields are treated as\nabsent fields in CEL
                            expressions.\nIf the Rule is scoped to an object with
                            additionalProperties (i.e. a map) the value of the map\nare
                            accessible via `self[mapKey]`, map containment can be
                            checked via `mapKey in self` and all entries of the map\nare
                            accessible via CEL macros and functions such as `self.all(...)`.\nIf
                            the Rule is scoped to an array, the elements of the array
                            are accessible via `self[i]` and also by macros and\nfunctions.\nIf
                            the Rule is scoped to a scalar, `self` is bound to the
                            scalar value.\nExamples:\n- Rule scoped to a map of objects:
                            {\"rule\": \"self.components['Widget'].priority < 10\"}\n-
                            Rule scoped to a list of integers: {\"rule\": \"self.values.all(value,
                            value >= 0 && value < 100)\"}\n- Rule scoped to a string
                            value: {\"rule\": \"self.startsWith('kube')\"}\n\nThe
                            `apiVersion`, `kind`, `metadata.name` and `metadata.generateName`
                            are always accessible from the root of the\nobject and
                            from any x-kubernetes-embedded-resource annotated objects.
                            No other metadata properties are accessible.\n\nUnknown
                            data preserved in custom resources via x-kubernetes-preserve-unknown-fields
                            is not accessible in CEL\nexpressions. This includes:\n-
                            Unknown field values that are preserved by object schemas
                            with x-kubernetes-preserve-unknown-fields.\n- Object properties
                            where the property schema is of an \"unknown type\". An
                            \"unknown type\" is recursively defined as:\n  - A schema
                            with no type and x-kubernetes-preserve-unknown-fields
                            set to true\n  - An array where the items schema is of
                            an \"unknown type\"\n  - An object where the additionalProperties
                            schema is of an \"unknown type\"\n\nOnly property names
                            of the form `[a-zA-Z_.-/][a-zA-Z0-9_.-/]*` are accessible.\nAccessible
                            property names are escaped according to the following
                            rules when accessed in the expression:\n- '__' escapes
                            to '__underscores__'\n- '.' escapes to '__dot__'\n- '-'
                            escapes to '__dash__'\n- '/' escapes to '__slash__'\n-
                            Property names that exactly match a CEL RESERVED keyword
                            escape to '__{keyword}__'. The keywords are:\n\t  \"true\",
                            \"false\", \"null\", \"in\", \"as\", \"break\", \"const\",
                            \"continue\", \"else\", \"for\", \"function\", \"if\",\n\t
                            \ \"import\", \"let\", \"loop\", \"package\", \"namespace\",
                            \"return\".\nExamples:\n  - Rule accessing a property
                            named \"namespace\": {\"rule\": \"self.__namespace__ >
                            0\"}\n  - Rule accessing a property named \"x-prop\":
                            {\"rule\": \"self.x__dash__prop > 0\"}\n  - Rule accessing
                            a property named \"redact__d\": {\"rule\": \"self.redact__underscores__d
                            > 0\"}\n\nEquality on arrays with x-kubernetes-list-type
                            of 'set' or 'map' ignores element order, i.e. [1, 2] ==
                            [2, 1].\nConcatenation on arrays with x-kubernetes-list-type
                            use the semantics of the list type:\n  - 'set': `X + Y`
                            performs a union where the array positions of all elements
                            in `X` are preserved and\n    non-intersecting elements
                            in `Y` are appended, retaining their partial order.\n
                            \ - 'map': `X + Y` performs a merge where the array positions
                            of all keys in `X` are preserved but the values\n    are
                            overwritten by values in `Y` when the key sets of `X`
                            and `Y` intersect. Elements in `Y` with\n    non-intersecting
                            keys are appended, retaining their partial order.\n\nIf
                            `rule` makes use of the `oldSelf` variable it is implicitly
                            a\n`transition rule`.\n\nBy default, the `oldSelf` variable
                            is the same type as `self`.\nWhen `optionalOldSelf` is
                            true, the `oldSelf` variable is a CEL optional\n variable
                            whose value() is the same type as `self`.\nSee the documentation
                            for the `optionalOldSelf` field for details.\n\nTransition
                            rules by default are applied only on UPDATE requests and
                            are\nskipped if an old value could not be found. You can
                            opt a transition\nrule into unconditional evaluation by
                            setting `optionalOldSelf` to true."
                          type: string
                      required:
                      - rule
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - apiVersion
                - kind
                type: object
                x-kubernetes-map-type: atomic
                x-kubernetes-validations:
                - fieldPath: .plural
                  message: plural is immutable
                  rule: has(self.plural) == has(oldSelf.plural)
              variables:
                additionalProperties:
                  x-kubernetes-preserve-unknown-fields: true
                description: |-
                  variables name values that expressions read as ${variables.NAME}. Any string in a value may hold ${} expressions.
                  Reading a variable means the same as writing its value in that place.
                type: object
                x-kubernetes-map-type: atomic
            required:
            - schema
            type: object
          status:
            description: status says whether the API is published, and how far its
              rollout is.
            properties:
              conditions:
                description: |-
                  conditions include Compiled, Published, Serving, Ready, RolledOut and InstancesHealthy. Others report on hosts, shards, roles,
                  identity and admission.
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
              consumers:
                description: consumers is the number of workspaces that have instances.
                format: int64
                type: integer
              exportedAPI:
                description: exportedAPI is the name of the APIExport that consumers
                  bind.
                type: string
              identityHash:
                description: identityHash is the identity of the APIExport.
                type: string
              instances:
                description: instances is the number of instances that exist.
                format: int64
                type: integer
              notReady:
                description: notReady says which instances are not ready, and why.
                  It is absent while all are ready.
                properties:
                  count:
                    description: count is the number of instances that are not ready,
                      including those that are being deleted.
                    format: int64
                    type: integer
                  instances:
                    description: |-
                      instances has at most ten of them, from as many consumers as possible. Failed ones come first, and then those that have
                      waited longest. krop consumers --not-ready lists all.
                    items:
                      description: NotReadyInstance is an instance that is not ready,
                        with the cause that its consumer sees.
                      properties:
                        message:
                          description: message is that of the instance's condition
                            Ready. A long one is cut off.
                          type: string
                        name:
                          description: name of the instance.
                          type: string
                        namespace:
                          description: namespace of the instance; empty if its kind
                            is cluster-scoped.
                          type: string
                        reason:
                          description: reason is that of the instance's condition
                            Ready.
                          type: string
                        since:
                          description: since is when the instance stopped being ready,
                            or else when it was created.
                          format: date-time
                          type: string
                        state:
                          description: state is the instance's status.state, such
                            as IN_PROGRESS, ERROR or DELETING.
                          type: string
                        workspace:
                          description: workspace is the id of the consumer's workspace.
                          type: string
                      required:
                      - name
                      - workspace
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - count
                type: object
              observedGeneration:
                description: observedGeneration is the generation that the conditions
                  describe.
                format: int64
                type: integer
              observedSpecHash:
                description: observedSpecHash is the hash of the spec that is being
                  served.
                type: string
              pendingDataLoss:
                description: pendingDataLoss has the resources that a consent to the
                  present spec has named, until that edit is published.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              permissionClaims:
                description: permissionClaims are what a consumer is asked to accept
                  when it binds.
                items:
                  description: PermissionClaim is one thing that a consumer is asked
                    to let krop do in its workspace.
                  properties:
                    group:
                      description: group of the claimed resource; empty for the core
                        group.
                      type: string
                    identityHash:
                      description: identityHash tells apart two APIs of one name.
                        Empty for built-in types.
                      type: string
                    resource:
                      description: resource is the plural name of the claimed resource.
                      type: string
                    verbs:
                      description: verbs that krop needs.
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: set
                  required:
                  - resource
                  - verbs
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              revision:
                description: revision is the number of the newest GraphRevision. New
                  instances are composed with it.
                format: int64
                type: integer
              rollout:
                description: rollout is the progress of moving instances to the newest
                  revision.
                properties:
                  completedRevision:
                    description: |-
                      completedRevision is the last revision that all instances got. Instances that are not moved yet have it, and so do new
                      instances while the rollout is stopped.
                    format: int64
                    type: integer
                  completedRevisions:
                    description: completedRevisions are the last revisions that all
                      stages have completed.
                    items:
                      format: int64
                      type: integer
                    type: array
                    x-kubernetes-list-type: atomic
                  failedConsumers:
                    description: |-
                      failedConsumers have an instance that failed with the revision. The rollout goes on without them, as far as
                      spec.rollout.maxFailedConsumers allows it: their other instances keep their revision until there is a new one.
                    items:
                      description: FailedConsumer is a consumer without whom a rollout
                        goes on.
                      properties:
                        message:
                          description: message says which instance failed, and why.
                          type: string
                        workspace:
                          description: workspace is the id of the consumer's workspace.
                          type: string
                      required:
                      - message
                      - workspace
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - workspace
                    x-kubernetes-list-type: map
                  first:
                    description: first are the UIDs of the instances that try the
                      revision while others are skipped. They take the first positions.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  instances:
                    description: instances counts the instances of each revision.
                    items:
                      description: RevisionInstances counts the instances that have
                        a revision. Each one counts once.
                      properties:
                        failed:
                          description: failed is the number of instances that have
                            failed.
                          format: int32
                          type: integer
                        notReady:
                          description: notReady is the number of instances that wait
                            for something.
                          format: int32
                          type: integer
                        ready:
                          description: ready is the number of instances that are ready.
                          format: int32
                          type: integer
                        revision:
                          description: revision that the instances have.
                          format: int64
                          type: integer
                        waitingForClaim:
                          description: waitingForClaim counts instances that keep
                            the revision until their consumer accepts a permission
                            claim.
                          format: int32
                          type: integer
                      required:
                      - revision
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - revision
                    x-kubernetes-list-type: map
                  message:
                    description: message says what the rollout waits for, or why it
                      has stopped.
                    type: string
                  minReadySeconds:
                    description: minReadySeconds is how long changed instances must
                      stay ready in the present step.
                    format: int32
                    type: integer
                  paced:
                    description: paced says that the last step has begun, and moves
                      further instances as others finish their restart.
                    type: boolean
                  position:
                    description: position up to which instances may be moved. Each
                      instance has a fixed position from 0 to 4294967295.
                    format: int64
                    type: integer
                  previousRevision:
                    description: previousRevision is the revision that all instances
                      had before completedRevision. krop rollback returns to it.
                    format: int64
                    type: integer
                  proven:
                    description: proven says that the revision has the content of
                      a completed one, and so needs no soak and no approval.
                    type: boolean
                  revision:
                    description: revision is the revision that instances are moved
                      to.
                    format: int64
                    type: integer
                  soakStartTime:
                    description: soakStartTime is when the present stage has finished
                      its steps, if it has a soak.
                    format: date-time
                    type: string
                  stages:
                    description: stages say how far each stage is. position and the
                      other fields about steps are those of the stage that has begun
                      last.
                    items:
                      description: StageStatus is the state of one stage.
                      properties:
                        completedRevision:
                          description: completedRevision is the last revision that
                            the stage has completed. Its new instances get it until
                            a rollout reaches the stage.
                          format: int64
                          type: integer
                        instances:
                          description: instances is the number of its instances.
                          format: int32
                          type: integer
                        name:
                          description: name of the stage. The instances that match
                            no stage are in one with the name rest.
                          type: string
                        selector:
                          description: selector that the state was computed for.
                          properties:
                            namespaces:
                              description: namespaces are patterns for an instance's
                                namespace, such as test-*. Without the list, all namespaces
                                match.
                              items:
                                maxLength: 63
                                type: string
                              maxItems: 100
                              minItems: 1
                              type: array
                              x-kubernetes-list-type: atomic
                            workspaces:
                              description: |-
                                workspaces are patterns for the path of an instance's workspace, such as root:*:staging. A * matches within one name of the
                                path. Without the list, all workspaces match.
                              items:
                                maxLength: 512
                                type: string
                              maxItems: 100
                              minItems: 1
                              type: array
                              x-kubernetes-list-type: atomic
                          type: object
                        state:
                          description: state is Pending, NeedsApproval, Progressing,
                            Soaking, Untried or Complete.
                          enum:
                          - Pending
                          - NeedsApproval
                          - Progressing
                          - Soaking
                          - Untried
                          - Complete
                          type: string
                        workspaces:
                          description: 'workspaces are the paths of their workspaces:
                            the first ten, in alphabetical order.'
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - instances
                      - name
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  startTime:
                    description: startTime is when the rollout began. A complete one
                      has none.
                    format: date-time
                    type: string
                  state:
                    description: state is Complete, Progressing, Waiting, Paused or
                      Stopped.
                    enum:
                    - Complete
                    - Progressing
                    - Waiting
                    - Paused
                    - Stopped
                    type: string
                  stepStartTime:
                    description: stepStartTime is when the present step began.
                    format: date-time
                    type: string
                  strategy:
                    description: strategy that the state was computed for.
                    enum:
                    - Latest
                    - Manual
                    type: string
                  temporary:
                    description: |-
                      temporary says that the rollout has stopped since a function or a plane did not answer for a whole step. The instances of that
                      step keep trying, and the rollout continues when the outage is over.
                    type: boolean
                  untried:
                    description: |-
                      untried says that no instance has stayed ready with the revision yet. If the rollout is complete all the same, it has skipped
                      instances, and begins again when one returns.
                    type: boolean
                required:
                - revision
                - state
                type: object
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
