# Lets krop create DatabaseBackups in this workspace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: krop-databasebackups
rules:
- apiGroups: [infra.example.org]
  resources: [databasebackups]
  verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: krop-databasebackups
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: krop-databasebackups
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: krop
