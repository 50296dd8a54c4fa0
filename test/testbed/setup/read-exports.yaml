# Lets a consumer read every export of the workspace that this is applied in.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: read-exports
rules:
- apiGroups: [apis.kcp.io]
  resources: [apiexports]
  verbs: [get, list]
- nonResourceURLs: ["/"]
  verbs: [access]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: read-exports-{{.User}}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: read-exports
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: {{.User}}
