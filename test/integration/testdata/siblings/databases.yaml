apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: databases
  annotations:
    krop.opendefense.cloud/wait-for-others: "true" # this file comes first
spec:
  schema:
    group: siblings.example.org
    apiVersion: v1
    kind: Database
    spec:
      server: string
    status:
      login: ${owner.status.login}
  resources:
  - id: owner
    template:
      apiVersion: siblings.example.org/v1
      kind: User
      metadata:
        name: ${schema.metadata.name}
      spec:
        server: ${schema.spec.server}
