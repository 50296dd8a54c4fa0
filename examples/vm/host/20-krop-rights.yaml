# Lets krop compose VMs on this cluster. Every kind that blueprints use with `target: host` needs a role like this
# one; manifests/host/20-child-kinds.yaml has ConfigMaps, Secrets and ServiceAccounts.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: krop-vms
rules:
- apiGroups: [compute.example.org]
  resources: [vms]
  verbs: [get, list, watch, create, update, patch, delete]
# For isolated namespaces.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: krop-vms
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: krop-vms
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: krop
