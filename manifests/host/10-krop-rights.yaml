# What krop's user needs on this cluster whatever blueprints compose here: to see when definitions of kinds change. That
# blueprints can be compiled takes nothing, since discovery and OpenAPI are open to whoever is authenticated.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: krop-kinds
rules:
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  verbs: [get, list, watch]
# A Namespace says to which providers it is open. The UID of kube-system identifies the cluster: krop leaves any other one at this address
# alone.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
# The identity of a host that is a workspace of kcp.
- apiGroups: [core.kcp.io]
  resources: [logicalclusters]
  resourceNames: [cluster]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: krop-kinds
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: krop-kinds
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: krop
