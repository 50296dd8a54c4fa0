{{- /* Keys stay: if an authority were issued again with a new one, nobody would trust what it has signed. */}}
{{- define "certificate" }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: {{ index . 0 }}}
spec: {secretName: {{ index . 0 }}, issuerRef: {name: {{ index . 1 }}}, privateKey: {algorithm: ECDSA, rotationPolicy: Never}, {{ index . 2 }}}
{{- end }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: self}
spec: {selfSigned: {}}

{{- /* One root signs all authorities. The shard and the front-proxy have different ones for their clients. */}}
{{- range $issuer, $secret := dict "root" "root"
  "kcp-server-issuer" "kcp-ca"
  "kcp-client-issuer" "kcp-client-ca"
  "kcp-front-proxy-client-issuer" "kcp-front-proxy-client-ca"
  "kcp-requestheader-client-issuer" "kcp-requestheader-client-ca" }}
{{- template "certificate" list $secret (ternary "self" "root" (eq $issuer "root")) (print "isCA: true, commonName: " $secret) }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: {{ $issuer }}}
spec: {ca: {secretName: {{ $secret }}}}
{{- end }}

{{- template "certificate" list "shard" "kcp-server-issuer" "usages: [server auth], dnsNames: [kcp, localhost]" }}
{{- template "certificate" list "front" "kcp-server-issuer" (printf "usages: [server auth], dnsNames: [%s]" .Values.externalHostname) }}
{{- template "certificate" list "nameless" "kcp-requestheader-client-issuer" "usages: [client auth], dnsNames: [kcp-front-proxy]" }}

{{- /* The servers' own users: name, issuer, group, and whom they call. */}}
{{- range list
  (list "indexer" "kcp-client-issuer" "system:masters" "kcp:6443")
  (list "inside" "kcp-client-issuer" "system:kcp:logical-cluster-admin" "kcp:6443")
  (list "outside" "kcp-front-proxy-client-issuer" "system:kcp:external-logical-cluster-admin" .Values.externalHostname) }}
{{- $name := first . }}
{{- template "certificate" list $name (index . 1) (printf "usages: [client auth], commonName: %s, subject: {organizations: [%q]}" $name (index . 2)) }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}-config}
stringData:
  kubeconfig: |
    clusters: [{name: kcp, cluster: {server: "https://{{ last . }}", certificate-authority: /etc/kcp/tls/ca/tls.crt}}]
    users: [{name: kcp, user: {client-certificate: /etc/{{ $name }}/tls.crt, client-key: /etc/{{ $name }}/tls.key}}]
    contexts: [{name: kcp, context: {cluster: kcp, user: kcp}}]
    current-context: kcp
{{- end }}
