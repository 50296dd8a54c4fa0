{{- $v := include "krop.values" . | fromYaml }}
{{- $name := include "krop.name" . }}
{{- $monitoring := $v.monitoring }}
{{- if $monitoring.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- include "krop.labels" . | nindent 4 }}
    {{- with $monitoring.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "krop.selector" . | nindent 6 }}
  endpoints:
    - port: https
      scheme: https
      interval: {{ $monitoring.serviceMonitor.interval }}
      tlsConfig:
        serverName: {{ include "krop.externalHost" . }}
        ca:
          {{- if and $v.kcp.release (not .Values.certManager.serving) }}
          secret: {name: {{ $v.certificates.kcpCA }}, key: tls.crt}
          {{- else }}
          secret: {name: {{ $v.certificates.serving }}, key: ca.crt}
          {{- end }}
        cert:
          secret: {name: {{ $monitoring.serviceMonitor.clientCertificate }}, key: tls.crt}
        keySecret: {name: {{ $monitoring.serviceMonitor.clientCertificate }}, key: tls.key}
{{- end }}
{{- if $monitoring.alerts.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- include "krop.labels" . | nindent 4 }}
    {{- with $monitoring.alerts.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if $monitoring.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels:
    {{- include "krop.labels" . | nindent 4 }}
    {{- with $monitoring.dashboard.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  krop.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
