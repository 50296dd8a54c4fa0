apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: projects
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Project
    spec:
      owner: string | required=true
      tier: string | default="small" enum="small,large"
    status:
      registry: ${settings.data.registry}
  resources:
  - id: record
    target: provider
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      data: {owner: "${schema.spec.owner}", tier: "${schema.spec.tier}"}
  - id: account
    template:
      apiVersion: v1
      kind: ServiceAccount
      metadata: {name: "${schema.metadata.name}-deployer"}
  - id: settings
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-settings"}
      data: {registry: "registry.example.org/${record.metadata.name}"}
