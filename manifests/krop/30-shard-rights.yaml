# Lets krop's user find kcp's shards.
# `krop bootstrap` applies this in the workspace root, and adds the path of krop's workspace to the binding's name.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: krop-shard-reader
rules:
- nonResourceURLs: ["/"]
  verbs: [access]
- apiGroups: [core.kcp.io]
  resources: [shards]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: krop-shard-reader
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: krop-shard-reader
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: krop
