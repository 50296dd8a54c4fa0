apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: users
spec:
  schema:
    group: siblings.example.org
    apiVersion: v1
    kind: User
    spec:
      server: string
    status:
      login: ${schema.metadata.name}@${server.status.address}
  resources:
  - id: server
    externalRef:
      apiVersion: siblings.example.org/v1
      kind: Server
      metadata:
        name: ${schema.spec.server}
