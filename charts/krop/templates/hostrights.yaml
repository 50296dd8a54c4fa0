{{- if .Values.host.inCluster }}
{{- $name := printf "%s-%s" .Release.Namespace (include "krop.name" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels:
    {{- include "krop.labels" . | nindent 4 }}
rules:
  # krop notices when kinds change.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get, list, watch]
  # A Namespace says to which providers it is open. The UID of kube-system is the cluster's identity.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # The identity of a host that is a workspace of kcp.
  - apiGroups: [core.kcp.io]
    resources: [logicalclusters]
    resourceNames: [cluster]
    verbs: [get]
  {{- with .Values.host.rules }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "krop.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "krop.name" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
