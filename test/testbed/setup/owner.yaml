# Makes a user the administrator of the workspace that this is applied in.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: testbed-owner
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: cluster-admin
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: {{.User}}
{{- if eq .Type "plain"}}
---
apiVersion: v1
kind: Namespace
metadata:
  name: default
{{- end}}
