# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: baselines
spec:
  schema:
    group: teams.example.org
    apiVersion: v1alpha1
    kind: Baseline
    scope: Cluster
    description: What each team's workspace has.
    spec:
      databaseSize: string | default="1Gi" pattern="^[1-9][0-9]{0,3}[MGT]i$"
  defaultInstance: {name: default}
  variables:
    workspace: ${schema.metadata.annotations["krop.opendefense.cloud/consumer-cluster"]}
    granted: ${"%x".format([hash.fnv64a(access.subjects.map(subject, subject.name).join(","))])}
  resources:
  # The Team leaves its values here.
  - id: settings
    target: provider
    externalRef:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "team-${variables.workspace}"}
  - id: access
    template:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRoleBinding
      metadata: {name: team-members}
      roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
      subjects: '${settings.data.members.split(",").map(name, {"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": name})}'
  # The team's own objects are in it, so it stays if the binding is deleted.
  - id: apps
    deletionPolicy: Orphan
    template:
      apiVersion: v1
      kind: Namespace
      metadata: {name: apps}
  - id: quota
    template:
      apiVersion: v1
      kind: ResourceQuota
      metadata: {namespace: "${apps.metadata.name}", name: team}
      spec:
        hard:
          count/teamdatabases.teams.example.org: ${settings.data.databases}
  - id: database
    holdsData: true
    readyWhen: ['${database.status.state == "ACTIVE"}']
    template:
      apiVersion: teams.example.org/v1alpha1
      kind: TeamDatabase
      metadata: {namespace: "${apps.metadata.name}", name: main}
      spec: {size: "${schema.spec.databaseSize}"}
  # The Team waits for this. Its name says which members have access.
  - id: receipt
    target: provider
    after: [access, quota, database]
    naming: {exact: true}
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "filled-${variables.workspace}-${variables.granted}"}
