# yaml-language-server: $schema=../../schemas/blueprint.json
# The blueprint of blueprint.yaml with a contact, and with members if the Project names a team.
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
      contact: string | default="help@example.org"
      team: string | default=""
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
  - id: contact
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-contact"}
      data: {email: "${schema.spec.contact}"}
  - id: team                         # only read: the consumer creates it
    includeWhen: ['${schema.spec.team != ""}']
    externalRef:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.spec.team}"}
  - id: members
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-members"}
      data: {members: "${schema.spec.owner},${team.data.members}"}
