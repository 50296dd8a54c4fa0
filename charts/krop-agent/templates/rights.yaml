# The rights on each API, and on Secrets and ConfigMaps of other namespaces, come with the output of krop connect.
apiVersion: v1
kind: ServiceAccount
metadata: {name: krop-agent, namespace: "{{ .Release.Namespace }}"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: krop-agent}
rules:
  - apiGroups: [krop.opendefense.cloud]
    resources: [connections, clusterbindings, bindings]
    verbs: [list, watch]
  # The first is for spec.identity.
  - apiGroups: [krop.opendefense.cloud]
    resources: [connections, connections/status, clusterbindings/status, bindings/status]
    verbs: [patch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get, list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [krop-agent, krop-agent-protection]
    verbs: [get, update]
  # kube-system identifies the cluster. Of the others, the agent reads whether they are being deleted.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: krop-agent}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: krop-agent}
subjects:
  - {kind: ServiceAccount, name: krop-agent, namespace: "{{ .Release.Namespace }}"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: krop-agent, namespace: "{{ .Release.Namespace }}"}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [list, watch, create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [krop-agent-webhook]
    verbs: [get, update]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [krop-agent]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: krop-agent, namespace: "{{ .Release.Namespace }}"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: krop-agent}
subjects:
  - {kind: ServiceAccount, name: krop-agent, namespace: "{{ .Release.Namespace }}"}
