apiVersion: apiextensions.crossplane.io/v2
kind: CompositeResourceDefinition
metadata:
  name: websites.example.org
spec:
  group: example.org
  names: {kind: Website, plural: websites}
  versions:
  - name: v1alpha1
    served: true
    referenceable: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [image]
            properties:
              image: {type: string}
              replicas: {type: integer, default: 1, minimum: 1, maximum: 5}
          status:
            type: object
            properties:
              available: {type: integer}
