apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: servers
spec:
  schema:
    group: siblings.example.org
    apiVersion: v1
    kind: Server
    status:
      address: ${settings.data.address}
  resources:
  - id: settings
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: ${schema.metadata.name}
      data:
        address: ${schema.metadata.name}.example.org
