{{- $v := include "krop.values" . | fromYaml }}
{{- $name := include "krop.name" . }}
{{- $issuers := $v.certManager }}
{{- $labels := include "krop.labels" . }}
{{- /* The Secrets outlive the release. With the usual labels, Argo CD would take them for its own, and prune them. */}}
{{- $secret := dict "labels" (dict "krop.opendefense.cloud/release" .Release.Name) | toJson }}
{{- with $issuers.serving }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-serving
  labels:
    {{- $labels | nindent 4 }}
spec:
  secretName: {{ $v.certificates.serving }}
  secretTemplate: {{ $secret }}
  issuerRef:
    {{- toYaml . | nindent 4 }}
  usages: [digital signature, server auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  {{- $external := include "krop.externalHost" $ }}
  {{- $isAddress := or (contains ":" $external) (regexMatch "^[0-9.]+$" $external) }}
  {{- if $isAddress }}
  ipAddresses:
    - {{ $external | quote }}
  {{- end }}
  dnsNames:
    {{- if not (or $isAddress (eq $external (printf "%s.%s.svc" $name $.Release.Namespace))) }}
    - {{ $external }}
    {{- end }}
    - {{ $name }}.{{ $.Release.Namespace }}.svc
    - {{ $name }}.{{ $.Release.Namespace }}.svc.cluster.local
{{- end }}
{{- /* Certificates of clients: what for, its issuer, its Secret, its common name, and its groups. */}}
{{- $clients := list
  (list "kcp-client" $issuers.kcpClient $v.certificates.kcpClient $v.kcp.user)
  (list "proxy-client" $issuers.proxyClient $v.certificates.proxyClient "krop-proxy")
  (list "metrics-client" $issuers.metricsClient $v.monitoring.serviceMonitor.clientCertificate (first $v.monitoring.names)) }}
{{- if $v.kcp.release }}
{{- $forwarder := "system:kcp:virtual-resource-forwarder" }}
{{- $clients = concat $clients (list
  (list "shard-client" $issuers.kcpClient (printf "%s-shard-client" $name) (first $v.kcp.shardNames))
  (list "forwarder-client" $issuers.kcpClient (printf "%s-forwarder-client" $name) $forwarder $forwarder)
  (list "bootstrap-client" $issuers.kcpClient (printf "%s-bootstrap-client" $name) "krop-bootstrap" "system:kcp:admin")) }}
{{- end }}
{{- range $client := $clients }}
{{- with index $client 1 }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ index $client 0 }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  secretName: {{ index $client 2 }}
  secretTemplate: {{ $secret }}
  issuerRef:
    {{- toYaml . | nindent 4 }}
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  commonName: {{ index $client 3 }}
  {{- with slice $client 4 }}
  subject:
    organizations: {{ toJson . }}
  {{- end }}
{{- end }}
{{- end }}
