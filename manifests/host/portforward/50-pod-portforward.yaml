# Optional: lets consumers connect to the ports of resources that expose portforward. NetworkPolicies do not apply to these
# connections. The right holds for all Pods, and krop uses it only for those of exposed resources.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: krop-pod-portforward
rules:
# A WebSocket is authorized as get, and by newer clusters also as create.
- apiGroups: [""]
  resources: [pods/portforward]
  verbs: [get, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: krop-pod-portforward
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: krop-pod-portforward
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: krop
