---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: orphans.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    kind: Orphan
    listKind: OrphanList
    plural: orphans
    singular: orphan
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.blueprint
      name: Blueprint
      type: string
    - jsonPath: .spec.instance.cluster
      name: Consumer
      type: string
    - jsonPath: .spec.instance.name
      name: Instance
      type: string
    - jsonPath: .spec.child.name
      name: Child
      type: string
    - jsonPath: .spec.cause
      name: Cause
      type: string
    - jsonPath: .spec.deleteAfter
      name: Delete After
      type: string
    - jsonPath: .spec.kept
      name: Kept
      type: string
    - jsonPath: .spec.since
      name: Age
      type: date
    - jsonPath: .spec.name.value
      name: Outside Name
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
          Orphan is a blueprint, an instance or a child that nothing wants any more, and that krop keeps since nobody has asked to delete
          it. krop creates it, and removes it if what was absent comes back. Deleting it deletes the object that it names, with its data.
          A provider's workspace has the orphans of its blueprints. krop's own workspace has those of all providers.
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
            description: spec says which object is orphaned, why, and when krop deletes
              it.
            properties:
              blueprint:
                description: blueprint is the name of the ResourceGraphDefinition.
                type: string
              cause:
                description: cause says why the object became an orphan.
                type: string
              child:
                description: child identifies the orphaned object, if that is a child.
                properties:
                  apiVersion:
                    description: apiVersion of the child.
                    type: string
                  deletionPolicy:
                    description: deletionPolicy is set if a policy keeps the child.
                      Deleting the Orphan then releases the child, and does not delete
                      it.
                    enum:
                    - Delete
                    - Orphan
                    - Retain
                    type: string
                  host:
                    description: host is the provider's Host that has the child, if
                      it is on one.
                    type: string
                  kind:
                    description: kind of the child.
                    type: string
                  name:
                    description: name of the child.
                    type: string
                  namespace:
                    description: namespace of the child, if it has one.
                    type: string
                  release:
                    description: release is set for a volume claim, and names the
                      release or the operator's object that left it behind.
                    properties:
                      apiVersion:
                        description: apiVersion of the release.
                        type: string
                      kind:
                        description: kind of the release.
                        type: string
                      name:
                        description: name of the release.
                        type: string
                      namespace:
                        description: namespace of the release.
                        type: string
                      resource:
                        description: resource is the release's plural resource name.
                        type: string
                    required:
                    - apiVersion
                    - kind
                    - name
                    - namespace
                    - resource
                    type: object
                  resource:
                    description: resource is the child's plural resource name.
                    type: string
                  statefulSet:
                    description: statefulSet is set for a volume claim, and names
                      the StatefulSet that left it behind.
                    type: string
                  target:
                    description: target is the plane that the child lives on.
                    enum:
                    - consumer
                    - provider
                    - host
                    type: string
                  uid:
                    description: uid of the child.
                    type: string
                required:
                - apiVersion
                - kind
                - name
                - resource
                - target
                - uid
                type: object
              deleteAfter:
                description: deleteAfter is when krop deletes the object. If kept
                  is set too, krop then only deletes the instance's children without
                  data.
                format: date-time
                type: string
              export:
                description: export is the APIExport that the blueprint is published
                  as.
                properties:
                  cluster:
                    description: cluster is the logical cluster of the export's workspace.
                    type: string
                  name:
                    description: name of the export.
                    type: string
                required:
                - cluster
                - name
                type: object
              instance:
                description: instance is the orphan, or the instance that the child
                  has belonged to.
                properties:
                  cluster:
                    description: cluster is the logical cluster of the consumer's
                      workspace.
                    type: string
                  name:
                    description: name of the instance; empty if the child doesn't
                      say it.
                    type: string
                  namespace:
                    description: namespace of the instance, if it has one.
                    type: string
                  namespaceUID:
                    description: namespaceUID identifies that namespace, if the orphan
                      is a StatefulSet's claim.
                    type: string
                  uid:
                    description: uid of the instance. For a name, it only identifies
                      the Orphan.
                    type: string
                  workspace:
                    description: workspace is the path of that workspace, if krop
                      has seen a binding there.
                    type: string
                required:
                - cluster
                - uid
                type: object
              kept:
                description: kept says why the object stays beyond the grace period.
                type: string
              message:
                description: 'message says why the deletion of its instance has left
                  the child: a resource with beforeDeletion has failed, or volume
                  claims need it.'
                type: string
              name:
                description: name is set if only data outside of the cluster is left.
                  Deleting such an Orphan frees the name, and deletes nothing.
                properties:
                  host:
                    description: host is the provider's Host that had the child, if
                      it was on one.
                    type: string
                  kind:
                    description: kind says what is named.
                    type: string
                  reservation:
                    description: reservation identifies the name in krop's storage.
                    type: string
                  target:
                    description: target is the plane of the child that had the name.
                    enum:
                    - consumer
                    - provider
                    - host
                    type: string
                  value:
                    description: value is the name.
                    type: string
                  within:
                    description: within says where, for example in which cluster or
                      region.
                    type: string
                required:
                - kind
                - reservation
                - target
                - value
                type: object
              since:
                description: since is when krop has first seen the cause.
                format: date-time
                type: string
            required:
            - blueprint
            - cause
            - export
            - since
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
