# Optional: lets consumers run commands in the Pods of resources that expose exec. Such a command has the Secrets and the service
# account of its Pod. The right holds for all Pods, and krop uses it only for those of exposed resources.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: krop-pod-exec
rules:
# A WebSocket is authorized as get, and by newer clusters also as create.
- apiGroups: [""]
  resources: [pods/exec]
  verbs: [get, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: krop-pod-exec
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: krop-pod-exec
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: krop
