{{- $v := include "krop.values" . | fromYaml }}
{{- if $v.kcp.url }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "krop.name" . }}
  labels:
    {{- include "krop.labels" . | nindent 4 }}
data:
  kubeconfig: |
    apiVersion: v1
    kind: Config
    clusters:
    - name: kcp
      cluster:
        server: {{ $v.kcp.url }}
        certificate-authority: /etc/krop/kcp-ca/ca.crt
    users:
    - name: krop
      user:
        client-certificate: /etc/krop/kcp-client/tls.crt
        client-key: /etc/krop/kcp-client/tls.key
    contexts:
    - name: kcp
      context: {cluster: kcp, user: krop}
    current-context: kcp
{{- end }}
