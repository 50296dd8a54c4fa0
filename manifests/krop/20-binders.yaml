# Who may bind the blueprint kind, and so become a provider: only kcp's administrators, until `krop bootstrap --bind-group` names groups.
# Everybody may bind the kind Usage, by which consumers protect instances.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: krop-binder
rules:
- apiGroups: [apis.kcp.io]
  resources: [apiexports]
  resourceNames: [krop.opendefense.cloud]
  verbs: [bind]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: krop-binder
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: krop-binder
subjects: []
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: krop-usage-binder
rules:
- apiGroups: [apis.kcp.io]
  resources: [apiexports]
  resourceNames: [usages.krop.opendefense.cloud]
  verbs: [bind, get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: krop-usage-binder
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: krop-usage-binder
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: system:authenticated
