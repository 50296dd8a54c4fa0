# Another kind of the provider's own: whatever runs its databases dumps a server for each object of it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: databasebackups.infra.example.org
spec:
  group: infra.example.org
  scope: Namespaced
  names:
    plural: databasebackups
    singular: databasebackup
    kind: DatabaseBackup
    listKind: DatabaseBackupList
  versions:
  - name: v1
    served: true
    storage: true
    additionalPrinterColumns:
    - {name: Server, type: string, jsonPath: .spec.server}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            required: [server]
            properties:
              server:
                description: server is the name of a DatabaseServer.
                type: string
              keepDays:
                description: keepDays is when the provider's controller deletes the backup.
                type: integer
                minimum: 1
