# Lets krop compose CloudNativePG's Clusters on the host.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: krop-postgres}
rules:
- apiGroups: [postgresql.cnpg.io]
  resources: [clusters]
  verbs: [get, list, watch, create, update, patch, delete]
# For isolated namespaces, and their NetworkPolicy.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, create, patch]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, create, patch]
# Optional: lets krop tell consumers why a database does not start.
- apiGroups: [""]
  resources: [pods, events]
  verbs: [list]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: krop-postgres}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: krop-postgres}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}
