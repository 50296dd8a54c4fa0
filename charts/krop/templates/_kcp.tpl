{{- /* The name that kcp's chart gives its shard, and puts before those of its Issuers and Secrets. */}}
{{- define "krop.kcpName" -}}
{{- $kcp := .Values.kcp -}}
{{- $kcp.fullname | default (printf (ternary "%s" "%s-kcp" (contains "kcp" $kcp.release)) $kcp.release) -}}
{{- end }}

{{- /* The values, with all that follows from kcp.release. Templates that use one of those read it here. */}}
{{- define "krop.values" -}}
{{- $v := .Values | toYaml | fromYaml }}
{{- if $v.kcp.release }}
  {{- $_ := unset $v.certificates "clientCA" }}
  {{- $_ = unset $v.certificates "kcpCA" }}
  {{- /* Two releases must not fill the same Secret. */}}
  {{- $name := include "krop.name" . }}
  {{- range list (list $v.certificates "serving" "serving") (list $v.certificates "kcpClient" "kcp-client") (list $v.monitoring.serviceMonitor "clientCertificate" "metrics-client") }}
    {{- $section := index . 0 }}{{ $key := index . 1 }}{{ $suffix := index . 2 }}
    {{- if eq (get $section $key) (printf "krop-%s" $suffix) }}
      {{- $_ = set $section $key (printf "%s-%s" $name $suffix) }}
    {{- end }}
  {{- end }}
  {{- $v = merge $v (include "krop.derived" . | fromYaml) }}
{{- end }}
{{- toYaml $v }}
{{- end }}

{{- /* krop talks to the shard, and users come through the shard. So the front-proxy's client authority is not needed. */}}
{{- define "krop.derived" -}}
{{- $name := include "krop.name" . }}
{{- $kcp := include "krop.kcpName" . }}
{{- $forwards := not .Values.kcp.withoutForwarding }}
externalURL: https://{{ $name }}.{{ .Release.Namespace }}.svc:{{ .Values.service.port }}
kcp:
  url: https://{{ $kcp }}:6443
  virtualWorkspacesURL: https://{{ $kcp }}:6443
  shardNames: [kcp-shard]
certificates:
  # ca.crt is the root of all of kcp's authorities, also of that for users.
  authorityKey: tls.crt
  kcpCA: {{ $kcp }}-ca
  clientCA: {{ $kcp }}-client-ca
  {{- if or .Values.kcp.namelessProxy .Values.kcp.proxyNames .Values.kcp.shardRouterNames }}
  requestHeaderCA: {{ $kcp }}-requestheader-client-ca
  {{- end }}
  {{- if $forwards }}
  proxyClient: {{ $name }}-proxy-client
  {{- end }}
certManager:
  serving: {name: {{ $kcp }}-server-issuer}
  kcpClient: {name: {{ $kcp }}-client-issuer}
  {{- if $forwards }}
  proxyClient: {name: {{ $kcp }}-requestheader-client-issuer}
  {{- end }}
  {{- if .Values.monitoring.names }}
  metricsClient: {name: {{ $kcp }}-client-issuer}
  {{- end }}
{{- end }}
