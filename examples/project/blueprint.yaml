# yaml-language-server: $schema=../../schemas/blueprint.json
# An API for projects. Whoever creates a Project gets an account for deployments and the address of the project's registry.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: projects
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Project
    description: A project with a registry address and an account for deployments.
    spec:
      owner: string | required=true
      tier: string | default="small" enum="small,large"
    status:
      registry: ${settings.data.registry}
  resources:
  - id: record                       # in the provider's workspace: who has which project
    target: provider
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      data: {owner: "${schema.spec.owner}", tier: "${schema.spec.tier}"}
  - id: account                      # in the workspace of whoever created the Project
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
