apiVersion: apiextensions.crossplane.io/v1
kind: CompositeResourceDefinition
metadata:
  name: xsqldatabases.example.org
spec:
  group: example.org
  names: {kind: XSQLDatabase, plural: xsqldatabases}
  claimNames: {kind: SQLDatabase, plural: sqldatabases}
  connectionSecretKeys: [endpoint, username, password]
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
            required: [region]
            properties:
              region: {type: string}
              size: {type: integer, default: 1, minimum: 1, maximum: 100}
          status:
            type: object
            properties:
              id: {type: string}
