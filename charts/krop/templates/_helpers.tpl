{{- define "krop.name" -}}
{{- if contains "krop" .Release.Name -}}
{{ .Release.Name | trunc 40 | trimSuffix "-" }}
{{- else -}}
{{ printf "%s-krop" .Release.Name | trunc 40 | trimSuffix "-" }}
{{- end -}}
{{- end }}

{{- define "krop.selector" -}}
app.kubernetes.io/name: krop
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "krop.labels" -}}
{{ include "krop.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "krop.image" -}}
{{- if .Values.image.digest -}}
{{ .Values.image.repository }}@{{ .Values.image.digest }}
{{- else -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end -}}
{{- end }}

{{- /* The defaults of the security contexts are not in values.yaml, since an upgrade with --reuse-values would leave those out. */}}
{{- define "krop.podSecurity" -}}
{{- include "krop.overridden" (list (include "krop.defaultPodSecurity" .) .Values.podSecurityContext) -}}
{{- end }}

{{- define "krop.containerSecurity" -}}
{{- include "krop.overridden" (list (include "krop.defaultContainerSecurity" .) .Values.securityContext) -}}
{{- end }}

{{- /* Takes a list: defaults as YAML, and a map that is merged into them. A field that is null there is removed. */}}
{{- define "krop.overridden" -}}
{{- $changes := last . | default dict }}
{{- $merged := mergeOverwrite (first . | fromYaml) (deepCopy $changes) }}
{{- include "krop.removeNulls" (list $merged $changes) }}
{{- toYaml $merged }}
{{- end }}

{{- /* Takes a list: a map, and the changes whose nulls are removed from it, at any depth. */}}
{{- define "krop.removeNulls" -}}
{{- $merged := first . }}
{{- range $field, $value := last . }}
  {{- if kindIs "invalid" $value }}
    {{- $_ := unset $merged $field }}
  {{- else if kindIs "map" $value }}
    {{- include "krop.removeNulls" (list (get $merged $field) $value) }}
    {{- if not (get $merged $field) }}
      {{- $_ := unset $merged $field }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{- /* The numeric user is that of the image. */}}
{{- define "krop.defaultPodSecurity" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
fsGroupChangePolicy: OnRootMismatch
seccompProfile:
  type: RuntimeDefault
{{- end }}

{{- define "krop.defaultContainerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- /* Host name of the external URL, without its port. */}}
{{- define "krop.externalHost" -}}
{{- regexReplaceAll "^https://\\[?([^\\]/]+?)\\]?(:[0-9]+)?/?$" (include "krop.values" . | fromYaml).externalURL "${1}" -}}
{{- end }}

{{- /* The Secrets that krop serve reads, as name=Secret. Each is mounted at /etc/krop/<name>, as a folder: a kubelet does not update a subPath.
The names of authorities end in -ca. */}}
{{- define "krop.secrets" -}}
{{- $v := include "krop.values" . | fromYaml -}}
serving: {{ $v.certificates.serving }}
client-ca: {{ $v.certificates.clientCA }}
{{- if $v.kcp.kubeconfigSecret }}
kcp: {{ $v.kcp.kubeconfigSecret }}
{{- else }}
kcp-ca: {{ $v.certificates.kcpCA }}
kcp-client: {{ $v.certificates.kcpClient }}
{{- end }}
{{- with $v.certificates.requestHeaderCA }}
requestheader-ca: {{ . }}
{{- end }}
{{- with $v.certificates.proxyClient }}
proxy-client: {{ . }}
{{- end }}
{{- with $v.storage.etcd.secret }}
etcd: {{ . }}
{{- end }}
{{- with ($v.registryProxy).loginSecret }}
registry-proxy: {{ . }}
{{- end }}
{{- with $v.storage.encryptionSecret }}
encryption: {{ . }}
{{- end }}
{{- with $v.host.kubeconfigSecret }}
host: {{ . }}
{{- end }}
{{- end }}

{{- /* The container of krop bootstrap, without its name and mounts. */}}
{{- define "krop.bootstrap" -}}
{{- $v := include "krop.values" . | fromYaml }}
image: {{ include "krop.image" . }}
imagePullPolicy: {{ $v.image.pullPolicy }}
args:
  - bootstrap
  {{- if $v.kcp.release }}
  - --kubeconfig=/etc/krop/config/kubeconfig
  # It waits for kcp to restart with krop's values. A kubelet would delay a container that has failed often by minutes.
  - --timeout=15m
  {{- else }}
  - --kubeconfig=/etc/krop/admin/kubeconfig
  {{- end }}
  - --external-url={{ $v.externalURL }}
  - --krop-user={{ $v.kcp.user }}
  {{- with $v.kcp.workspace }}
  - --workspace={{ . }}
  {{- end }}
  {{- range $v.bootstrap.bindGroups }}
  - --bind-group={{ . }}
  {{- end }}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 256Mi}
securityContext:
  {{- include "krop.containerSecurity" . | nindent 2 }}
{{- end }}
