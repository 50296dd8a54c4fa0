# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: teams
spec:
  schema:
    group: teams.example.org
    apiVersion: v1alpha1
    kind: Team
    scope: Cluster
    description: A workspace with access for its members, a namespace, a quota and a database.
    spec:
      members: '[]string | required=true minItems=1 maxItems=100 description="Names of users. They administer the workspace."'
      databases: integer | default=2 minimum=1 maximum=10 description="How many databases the namespace apps may have."
    status:
      url: ${space.spec.URL}
  variables:
    wanted: ${"%x".format([hash.fnv64a(schema.spec.members.join(","))])}
  resources:
  - id: space
    template:
      apiVersion: tenancy.kcp.io/v1alpha1
      kind: Workspace
      metadata: {name: "${schema.metadata.name}"}
      spec:
        type: {name: furnished, path: "root:provider"}
  - id: settings
    target: provider
    naming: {exact: true}
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "team-${space.spec.cluster}"}
      data:
        members: ${schema.spec.members.join(",")}
        databases: ${string(schema.spec.databases)}
  # The workspace's Baseline writes this when the members can work there.
  - id: filled
    target: provider
    shared: true # the name has the workspace's id, so no choice of members reaches another team's
    externalRef:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "filled-${space.spec.cluster}-${variables.wanted}"}
