---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: usages.krop.opendefense.cloud
spec:
  group: krop.opendefense.cloud
  names:
    categories:
    - krop
    kind: Usage
    listKind: UsageList
    plural: usages
    singular: usage
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.of.kind
      name: Kind
      type: string
    - jsonPath: .spec.of.resourceRef.namespace
      name: Namespace
      type: string
    - jsonPath: .spec.of.resourceRef.name
      name: Instance
      type: string
    - jsonPath: .spec.by.resourceRef.name
      name: Used By
      type: string
    - jsonPath: .spec.reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Usage protects an instance from deletion, because another object of the workspace needs it or for a stated reason. krop
          knows by itself which instances use each other.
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
            description: spec says what is used, and by whom or why.
            properties:
              by:
                description: by is the object that uses the instance. If that is an
                  instance, the protection ends with it. Otherwise it ends with this
                  Usage.
                properties:
                  apiVersion:
                    description: apiVersion of the object. Its version doesn't matter.
                    minLength: 1
                    type: string
                  kind:
                    description: kind of the object.
                    minLength: 1
                    type: string
                  resourceRef:
                    description: resourceRef names the object.
                    properties:
                      name:
                        description: name of the object.
                        minLength: 1
                        type: string
                      namespace:
                        description: namespace of the object; empty if its kind has
                          none.
                        type: string
                    required:
                    - name
                    type: object
                required:
                - apiVersion
                - kind
                - resourceRef
                type: object
              of:
                description: of is the instance that can't be deleted.
                properties:
                  apiVersion:
                    description: apiVersion of the object. Its version doesn't matter.
                    minLength: 1
                    type: string
                  kind:
                    description: kind of the object.
                    minLength: 1
                    type: string
                  resourceRef:
                    description: resourceRef names the object.
                    properties:
                      name:
                        description: name of the object.
                        minLength: 1
                        type: string
                      namespace:
                        description: namespace of the object; empty if its kind has
                          none.
                        type: string
                    required:
                    - name
                    type: object
                required:
                - apiVersion
                - kind
                - resourceRef
                type: object
              reason:
                description: reason is shown to whoever tries to delete the instance.
                maxLength: 256
                minLength: 1
                type: string
            required:
            - of
            type: object
            x-kubernetes-validations:
            - message: either by or reason must be set
              rule: has(self.by) || has(self.reason)
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
