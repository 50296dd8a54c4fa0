---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: releasedchildren.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    kind: ReleasedChild
    listKind: ReleasedChildList
    plural: releasedchildren
    singular: releasedchild
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.blueprint
      name: Blueprint
      type: string
    - jsonPath: .spec.instance.workspace
      name: Workspace
      type: string
    - jsonPath: .spec.instance.name
      name: Instance
      type: string
    - jsonPath: .spec.child.target
      name: Plane
      type: string
    - jsonPath: .spec.child.kind
      name: Kind
      type: string
    - jsonPath: .spec.child.namespace
      name: Namespace
      type: string
    - jsonPath: .spec.child.name
      name: Child
      type: string
    - jsonPath: .spec.since
      name: Age
      type: date
    - jsonPath: .spec.child.host
      name: Host
      priority: 1
      type: string
    - jsonPath: .spec.instance.cluster
      name: Consumer
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          ReleasedChild says whose data krop has released in a provider's workspace or on a host. krop creates it, and removes it when the object
          is gone, or an instance has taken it back. Deleting a ReleasedChild deletes nothing else. A provider's workspace has those of its
          blueprints. krop's own workspace has those of all providers.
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
            description: spec says which object was released, and by which instance.
            properties:
              blueprint:
                description: blueprint is the name of the ResourceGraphDefinition,
                  which may be gone.
                type: string
              child:
                description: child identifies the object.
                properties:
                  apiVersion:
                    description: apiVersion of the object.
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
                    description: resource is the object's plural resource name.
                    type: string
                  target:
                    description: target is the plane that the object lives on.
                    enum:
                    - consumer
                    - provider
                    - host
                    type: string
                  uid:
                    description: uid of the object.
                    type: string
                required:
                - apiVersion
                - kind
                - name
                - resource
                - target
                - uid
                type: object
              export:
                description: export is the APIExport that the blueprint was published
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
                description: instance is the one that the object has belonged to.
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
                  uid:
                    description: uid of the instance.
                    type: string
                  workspace:
                    description: workspace is the path of that workspace, if krop
                      has seen a binding there.
                    type: string
                required:
                - cluster
                - uid
                type: object
              since:
                description: since is when krop has released the object.
                format: date-time
                type: string
            required:
            - blueprint
            - child
            - export
            - instance
            - since
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
