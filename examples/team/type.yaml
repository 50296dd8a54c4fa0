apiVersion: tenancy.kcp.io/v1alpha1
kind: WorkspaceType
metadata:
  name: furnished
spec:
  extend:
    with: [{name: universal, path: root}]
  defaultAPIBindingLifecycle: Maintain
  defaultAPIBindings:
  - {path: "root:provider", export: teamdatabases.teams.example.org}
  - {path: "root:provider", export: baselines.teams.example.org}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: use-furnished
rules:
- {apiGroups: [tenancy.kcp.io], resources: [workspacetypes], resourceNames: [furnished], verbs: [use]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: use-furnished
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: use-furnished}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}
