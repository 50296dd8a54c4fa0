{{- define "server" }}
{{- /* The manual's route to krop names these two folders. */}}
{{- $folders := dict "kcp-ca" "kcp/tls/ca" "nameless" "kcp-front-proxy/requestheader-client" }}
{{- $mounts := .extra.extraVolumeMounts | default list }}
{{- $volumes := .extra.extraVolumes | default list }}
{{- range .secrets }}
  {{- $mounts = append $mounts (dict "name" . "mountPath" (print "/etc/" (get $folders . | default .))) }}
  {{- $volumes = append $volumes (dict "name" . "secret" (dict "secretName" .)) }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .name }}}
spec:
  selector: {matchLabels: {app: {{ .name }}}}
  template:
    metadata: {labels: {app: {{ .name }}}}
    spec:
      volumes: {{ toJson $volumes }}
      containers:
        - name: {{ .name }}
          image: kcp
          command: [{{ .name }}]
          args: {{ concat .args (.extra.extraFlags | default list) | toJson }}
          volumeMounts: {{ toJson $mounts }}
          readinessProbe: {httpGet: {path: /readyz, port: 443, scheme: HTTPS}}
{{- end }}
apiVersion: v1
kind: Secret
metadata: {name: routes}
stringData:
  routes.yaml: |
    {{- prepend .Values.kcpFrontProxy.additionalPathMappings (dict "path" "/" "backend" "https://kcp:6443"
      "backend_server_ca" "/etc/kcp/tls/ca/tls.crt"
      "proxy_client_cert" "/etc/kcp-front-proxy/requestheader-client/tls.crt"
      "proxy_client_key" "/etc/kcp-front-proxy/requestheader-client/tls.key") | toYaml | nindent 4 }}

{{- /* The shard has no list of proxies, no client certificate and no feature gate. */}}
{{- template "server" dict "name" "kcp" "extra" .Values.kcp
  "secrets" (list "shard" "kcp-ca" "kcp-client-ca" "kcp-requestheader-client-ca" "inside" "inside-config" "outside" "outside-config")
  "args" (list "start" "--batteries-included=workspace-types"
    "--tls-cert-file=/etc/shard/tls.crt" "--tls-private-key-file=/etc/shard/tls.key"
    "--client-ca-file=/etc/kcp-client-ca/tls.crt"
    "--shard-base-url=https://kcp:6443" (print "--shard-external-url=https://" .Values.externalHostname ":443")
    "--shard-virtual-workspace-ca-file=/etc/kcp/tls/ca/tls.crt"
    "--logical-cluster-admin-kubeconfig=/etc/inside-config/kubeconfig"
    "--external-logical-cluster-admin-kubeconfig=/etc/outside-config/kubeconfig"
    "--requestheader-client-ca-file=/etc/kcp-requestheader-client-ca/tls.crt"
    "--requestheader-username-headers=X-Remote-User" "--requestheader-group-headers=X-Remote-Group"
    "--requestheader-extra-headers-prefix=X-Remote-Extra-") }}

{{- template "server" dict "name" "kcp-front-proxy" "extra" .Values.kcpFrontProxy
  "secrets" (list "front" "kcp-ca" "kcp-front-proxy-client-ca" "nameless" "indexer" "indexer-config" "routes")
  "args" (list "--mapping-file=/etc/routes/routes.yaml"
    "--tls-cert-file=/etc/front/tls.crt" "--tls-private-key-file=/etc/front/tls.key"
    "--client-ca-file=/etc/kcp-front-proxy-client-ca/tls.crt"
    "--root-kubeconfig=/etc/indexer-config/kubeconfig" "--shards-kubeconfig=/etc/indexer-config/kubeconfig") }}
