{{- $v := include "krop.values" . | fromYaml }}
{{- $bootstraps := and $v.kcp.release (not $v.maintenance) }}
{{- $name := include "krop.name" . }}
{{- $embedded := not $v.storage.etcd.servers }}
{{- $backsUp := ($v.backup).enabled }}
{{- $env := $v.env | default list }}
{{- if $v.maintenance }}
  {{- /* krop backup and krop check copy stopped data to TMPDIR. Server-side apply rejects a name that is there twice. */}}
  {{- $env = list (dict "name" "TMPDIR" "value" "/var/lib/krop-copy") }}
  {{- range $v.env }}
    {{- if ne .name "TMPDIR" }}
      {{- $env = append $env . }}
    {{- end }}
  {{- end }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels:
    {{- include "krop.labels" . | nindent 4 }}
spec:
  replicas: {{ $v.replicas }}
  selector:
    matchLabels:
      {{- include "krop.selector" . | nindent 6 }}
  strategy:
    {{- if $embedded }}
    type: Recreate # two krops can't share a volume
    {{- else if $v.maintenance }}
    type: Recreate # once the new pods are ready, no krop writes any more
    {{- else }}
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
    {{- end }}
  template:
    metadata:
      labels:
        {{- include "krop.labels" . | nindent 8 }}
        {{- with $v.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: krop
        {{- with $v.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: {{ $v.host.inCluster }}
      enableServiceLinks: false
      {{- with $v.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- with $v.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      securityContext:
        {{- include "krop.podSecurity" . | nindent 8 }}
      terminationGracePeriodSeconds: 75 # requests take up to 50 seconds, and an embedded etcd is closed after them
      {{- if $bootstraps }}
      # Not a hook, which would run before the Certificates exist. Only this container has the administrator's certificate.
      initContainers:
        - name: bootstrap
          {{- include "krop.bootstrap" . | trim | nindent 10 }}
          volumeMounts:
            - {name: config, mountPath: /etc/krop/config, readOnly: true}
            - {name: kcp-ca, mountPath: /etc/krop/kcp-ca, readOnly: true}
            - {name: bootstrap-client, mountPath: /etc/krop/kcp-client, readOnly: true}
      {{- end }}
      containers:
        - name: krop
          image: {{ include "krop.image" . }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args:
            - {{ if $v.maintenance }}idle{{ else }}serve{{ end }}
            - --secure-port=7443
            - --external-url={{ $v.externalURL }}
            - --tls-cert-file=/etc/krop/serving/tls.crt
            - --tls-private-key-file=/etc/krop/serving/tls.key
            - --client-ca-file=/etc/krop/client-ca/ca.crt
            - --shard-names={{ join "," $v.kcp.shardNames }}
            {{- if $v.kcp.kubeconfigSecret }}
            - --kubeconfig=/etc/krop/kcp/kubeconfig
            {{- else }}
            - --kubeconfig=/etc/krop/config/kubeconfig
            {{- end }}
            {{- with $v.kcp.workspace }}
            - --workspace={{ . }}
            {{- end }}
            {{- with $v.kcp.virtualWorkspacesURL }}
            - --virtual-workspaces-url={{ . }}
            {{- end }}
            {{- if $v.certificates.proxyClient }}
            - --proxy-client-cert-file=/etc/krop/proxy-client/tls.crt
            - --proxy-client-key-file=/etc/krop/proxy-client/tls.key
            {{- end }}
            {{- if $v.certificates.requestHeaderCA }}
            - --requestheader-client-ca-file=/etc/krop/requestheader-ca/ca.crt
            {{- end }}
            {{- if $v.kcp.namelessProxy }}
            - --requestheader-allow-nameless
            {{- end }}
            {{- with $v.kcp.proxyNames }}
            - --requestheader-allowed-names={{ join "," . }}
            {{- end }}
            {{- with $v.kcp.shardRouterNames }}
            - --shard-router-names={{ join "," . }}
            {{- end }}
            {{- with $v.monitoring.names }}
            - --monitoring-names={{ join "," . }}
            {{- end }}
            {{- if $embedded }}
            - --data-dir=/var/lib/krop
            {{- else }}
            - --etcd-servers={{ join "," $v.storage.etcd.servers }}
            {{- if $v.storage.etcd.secret }}
            - --etcd-cafile=/etc/krop/etcd/ca.crt
            - --etcd-certfile=/etc/krop/etcd/tls.crt
            - --etcd-keyfile=/etc/krop/etcd/tls.key
            {{- end }}
            {{- end }}
            {{- with $v.storage.prefix }}
            - --etcd-prefix={{ . }}
            {{- end }}
            {{- if $v.storage.encryptionSecret }}
            - --encryption-provider-config=/etc/krop/encryption/config.yaml
            {{- end }}
            {{- if $backsUp }}
            - --backup-dir=/var/lib/krop-backups
            - --backup-interval={{ $v.backup.interval }}
            - --backup-keep={{ int $v.backup.keep }}
            {{- end }}
            {{- if $v.host.inCluster }}
            - --host-in-cluster
            {{- end }}
            {{- if $v.host.kubeconfigSecret }}
            - --host-kubeconfig=/etc/krop/host/kubeconfig
            {{- end }}
            {{- with $v.host.functionNamespace }}
            - --function-namespace={{ . }}
            {{- end }}
            {{- with $v.host.functionEgress }}
            - {{ printf "--function-egress=%s" (join "," .) | quote }}
            {{- end }}
            {{- range $resource, $most := $v.host.functionMaxRequests }}
            - --function-max-requests={{ $resource }}={{ $most }}
            {{- end }}
            {{- range $resource, $most := $v.host.functionMaxLimits }}
            - --function-max-limits={{ $resource }}={{ $most }}
            {{- end }}
            {{- with ($v.registryProxy).url }}
            - {{ printf "--registry-proxy=%s" . | quote }}
            {{- end }}
            {{- if ($v.registryProxy).loginSecret }}
            - --registry-proxy-login-file=/etc/krop/registry-proxy/login
            {{- end }}
            {{- with ($v.registryProxy).noProxy }}
            - {{ printf "--registry-no-proxy=%s" (join "," .) | quote }}
            {{- end }}
            {{- with $v.host.identity }}
            - --host-identity={{ . }}
            {{- end }}
            {{- with $v.orphanGracePeriod }}
            - --orphan-grace-period={{ . }}
            {{- end }}
            {{- with $v.providerGracePeriod }}
            - --provider-grace-period={{ . }}
            {{- end }}
            {{- with $v.allowedPlaintextAddresses }}
            - {{ printf "--allowed-plaintext-addresses=%s" (join "," .) | quote }}
            {{- end }}
            {{- with $v.allowedAddresses }}
            - {{ printf "--allowed-addresses=%s" (join "," .) | quote }}
            {{- end }}
            {{- with $v.watchRedirect }}
            - {{ printf "--watch-redirect=%s" . | quote }}
            {{- end }}
            {{- if and (gt (int $v.replicas) 1) (not $v.watchRedirect) }}
            # Shards forward all watches. Together they leave a shard 100 of its 600 requests.
            - --max-watches-per-shard={{ div 500 (int $v.replicas) }}
            {{- end }}
            {{- with $v.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $env }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- if not $v.maintenance }}
          ports:
            - name: https
              containerPort: 7443
          # A start reads what is stored; an embedded etcd may have a log to replay.
          startupProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 3
          # Without the check "kcp": it fails until kcp's requests arrive, and they arrive through the Service only once krop is ready.
          readinessProbe:
            httpGet: {path: "/readyz?exclude=kcp", port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          lifecycle:
            preStop:
              sleep: {seconds: 5} # until no more requests are sent here
          {{- end }}
          resources:
            {{- toYaml $v.resources | nindent 12 }}
          securityContext:
            {{- include "krop.containerSecurity" . | nindent 12 }}
          volumeMounts:
            {{- range $mount, $_ := include "krop.secrets" . | fromYaml }}
            - name: {{ $mount }}
              mountPath: /etc/krop/{{ $mount }}
              readOnly: true
            {{- end }}
            {{- if $v.kcp.url }}
            - name: config
              mountPath: /etc/krop/config
              readOnly: true
            {{- end }}
            {{- if $embedded }}
            - name: data
              mountPath: /var/lib/krop
            {{- end }}
            {{- if $v.maintenance }}
            - name: data-copy
              mountPath: /var/lib/krop-copy
            {{- end }}
            {{- if $backsUp }}
            - name: scheduled-backups
              mountPath: /var/lib/krop-backups
            {{- end }}
            {{- with $v.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- range $mount, $secret := include "krop.secrets" . | fromYaml }}
        - name: {{ $mount }}
          secret:
            secretName: {{ $secret }}
            {{- if hasSuffix "-ca" $mount }}
            items: # the Secret may also have the authority's private key
              - {key: {{ $v.certificates.authorityKey | default "ca.crt" }}, path: ca.crt}
            {{- end }}
        {{- end }}
        {{- if $bootstraps }}
        - name: bootstrap-client
          secret:
            secretName: {{ $name }}-bootstrap-client
        {{- end }}
        {{- if $v.maintenance }}
        - name: data-copy
          emptyDir: {}
        {{- end }}
        {{- if $v.kcp.url }}
        - name: config
          configMap:
            name: {{ $name }}
        {{- end }}
        {{- if $embedded }}
        - name: data
          persistentVolumeClaim:
            claimName: {{ $v.storage.volume.existingClaim | default $name }}
        {{- end }}
        {{- if $backsUp }}
        - name: scheduled-backups
          persistentVolumeClaim:
            claimName: {{ $v.backup.volume.existingClaim | default (printf "%s-backups" $name) }}
        {{- end }}
        {{- with $v.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $v.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $v.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $v.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
          {{- if not (hasKey . "labelSelector") }}
            {{- $_ := set . "labelSelector" (dict "matchLabels" (include "krop.selector" $ | fromYaml)) }}
          {{- end }}
        {{- end }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if $v.affinity }}
      affinity:
        {{- toYaml $v.affinity | nindent 8 }}
      {{- else if gt (int $v.replicas) 1 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "krop.selector" . | nindent 20 }}
      {{- end }}
