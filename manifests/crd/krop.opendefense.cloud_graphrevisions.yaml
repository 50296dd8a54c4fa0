---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: graphrevisions.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    categories:
    - krop
    kind: GraphRevision
    listKind: GraphRevisionList
    plural: graphrevisions
    shortNames:
    - gr
    singular: graphrevision
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.blueprint
      name: Blueprint
      type: string
    - jsonPath: .spec.revision
      name: Revision
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          GraphRevision is an accepted version of a blueprint. krop creates one whenever a blueprint, or a kind that it uses,
          has changed and compiles. It never changes, and users can only read it. Each instance is composed with one revision,
          which its status.composition.graphRevision names.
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
            description: spec is the accepted blueprint, with the kinds and claims
              that it needs.
            properties:
              allowDataLoss:
                additionalProperties:
                  format: int64
                  type: integer
                description: |-
                  allowDataLoss has the ids of the resources that the annotation allow-data-loss has named, each with the last revision up to
                  this one for which it did. So it also counts for an instance that skips that revision.
                type: object
              blueprint:
                description: blueprint is the name of the ResourceGraphDefinition.
                type: string
              firstIds:
                additionalProperties:
                  type: string
                description: |-
                  firstIds maps the ids of resources that were renamed with previousId, in this revision or before, to the id that each had
                  first. The names of its children are made from that.
                type: object
              graph:
                description: graph is the blueprint's spec.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              kinds:
                description: kinds are the kinds of the blueprint's resources, as
                  their planes served them.
                items:
                  description: RevisionKind is a kind that a revision was compiled
                    against.
                  properties:
                    apiVersion:
                      description: apiVersion of the kind.
                      type: string
                    document:
                      description: document identifies the OpenAPI document in which
                        the plane described the kind.
                      type: string
                    export:
                      description: export is the APIExport that the kind is from,
                        if the workspace has bound it from one.
                      properties:
                        cluster:
                          description: cluster is the logical cluster of the export's
                            workspace.
                          type: string
                        name:
                          description: name of the export.
                          type: string
                      required:
                      - cluster
                      - name
                      type: object
                    hash:
                      description: hash identifies resource, scope and schema of the
                        kind. It is empty if the plane did not serve the kind.
                      type: string
                    kind:
                      description: kind is the name of the kind, such as Deployment.
                      type: string
                    managed:
                      description: 'managed says that the kind is in the category
                        managed: its objects stand for resources outside the cluster.'
                      type: boolean
                    namespaced:
                      description: namespaced says whether its objects live in namespaces.
                      type: boolean
                    resource:
                      description: resource is the plural resource name of the kind.
                      type: string
                    schemaHash:
                      description: schemaHash names the kind's schema in krop's storage.
                      type: string
                    target:
                      description: target is the plane that was asked for the kind.
                      enum:
                      - consumer
                      - provider
                      - host
                      type: string
                  required:
                  - apiVersion
                  - kind
                  - target
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              permissionClaims:
                description: |-
                  permissionClaims are what consumers have to accept for the resources in their workspaces. The identities of the
                  claimed APIs are resolved when the blueprint is published.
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
                description: revision is the number of the revision. The first one
                  is 1.
                format: int64
                minimum: 1
                type: integer
              specHash:
                description: specHash identifies the blueprint's spec.
                type: string
            required:
            - blueprint
            - graph
            - revision
            - specHash
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
