# An operator's kind, which the measure platform imports. Nothing acts on it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: engines.operator.example.org}
spec:
  group: operator.example.org
  scope: Namespaced
  names: {kind: Engine, plural: engines}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              text: {type: string}
              replicas: {type: integer, default: 1}
          status:
            type: object
            properties:
              endpoint: {type: string}
