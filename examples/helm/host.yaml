# Lets krop offer Helm charts on the host.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: krop-helm}
rules:
- apiGroups: [helm.toolkit.fluxcd.io]
  resources: [helmreleases]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [source.toolkit.fluxcd.io]
  resources: [helmrepositories]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, list, watch, create, update, patch, delete]
# For isolated namespaces, and their NetworkPolicy.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, create, patch]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, create, patch]
# To check the workloads of a release, and to record the volumes that it leaves.
- apiGroups: [apps]
  resources: [daemonsets, deployments, statefulsets]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, delete]
# Optional: lets krop tell consumers why a Pod fails, and show its log.
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [list]
- apiGroups: [""]
  resources: [pods, events]
  verbs: [list]
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: krop-helm}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: krop-helm}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}
