{{- /* What values.schema.json can't say: which values need or exclude each other. */}}
{{- $v := include "krop.values" . | fromYaml }}
{{- if $v.kcp.release }}
  {{- $given := .Values.certificates }}
  {{- range $name, $isSet := dict
    "kcp.kubeconfigSecret" $v.kcp.kubeconfigSecret
    "bootstrap.enabled" $v.bootstrap.enabled
    "certificates.clientCA" (ne $given.clientCA "kcp-client-ca")
    "certificates.kcpCA" (ne $given.kcpCA "kcp-serving-ca")
    "certificates.requestHeaderCA" $given.requestHeaderCA
    "certificates.authorityKey" $given.authorityKey }}
    {{- if $isSet }}
      {{- fail (printf "kcp.release and %s exclude each other: the chart uses that release's authorities, and bootstraps by itself" $name) }}
    {{- end }}
  {{- end }}
  {{- range $name := append $v.monitoring.names $v.kcp.user }}
    {{- if has $name $v.kcp.shardNames }}
      {{- fail (printf "%s is the name of a shard: kcp.user and monitoring.names need other names" $name) }}
    {{- end }}
  {{- end }}
  {{- if and $v.kcp.withoutForwarding $given.proxyClient }}
    {{- fail "kcp.withoutForwarding and certificates.proxyClient exclude each other: that certificate is only for forwarding" }}
  {{- end }}
  {{- range $key := list "serving" "kcpClient" "proxyClient" }}
    {{- if regexMatch (printf "^%s-(.+-)?ca$" (include "krop.kcpName" $)) (get $given $key) }}
      {{- fail (printf "certificates.%s names an authority of kcp: choose a new Secret, which cert-manager then fills" $key) }}
    {{- end }}
  {{- end }}
{{- else if or $v.kcp.fullname $v.kcp.withoutForwarding }}
  {{- fail "kcp.fullname and kcp.withoutForwarding need kcp.release" }}
{{- end }}
{{- if and $v.kcp.namelessProxy (not $v.certificates.requestHeaderCA) }}
  {{- fail "kcp.namelessProxy needs certificates.requestHeaderCA: the proxy is verified with it" }}
{{- end }}
{{- if not $v.image.repository }}
  {{- fail "image.repository is required: push the image that make image builds, and say where it is" }}
{{- end }}
{{- if not $v.externalURL }}
  {{- fail "externalURL is required: it is https://host:port at which kcp's shards reach krop. Beside kcp's own chart, set kcp.release instead" }}
{{- end }}
{{- range $name, $url := dict "externalURL" $v.externalURL "kcp.url" $v.kcp.url "kcp.virtualWorkspacesURL" $v.kcp.virtualWorkspacesURL }}
  {{- if and $url (not (regexMatch "^https://[^/]+/?$" $url)) }}
    {{- fail (printf "%s is %q, which is not an address like https://host:port" $name $url) }}
  {{- end }}
{{- end }}
{{- if and $v.kcp.kubeconfigSecret $v.kcp.url }}
  {{- fail "kcp.kubeconfigSecret and kcp.url exclude each other: the kubeconfig has the address" }}
{{- end }}
{{- if not (or $v.kcp.kubeconfigSecret $v.kcp.url) }}
  {{- fail "kcp.kubeconfigSecret or kcp.url is required: one of them says how krop reaches kcp" }}
{{- end }}
{{- if not $v.kcp.shardNames }}
  {{- fail "kcp.shardNames is required: it has the common name in each shard's --shard-client-cert-file" }}
{{- end }}
{{- if and (gt (int $v.replicas) 1) (not $v.storage.etcd.servers) }}
  {{- fail (printf "replicas is %d, which needs storage.etcd.servers: an embedded etcd has one krop" (int $v.replicas)) }}
{{- end }}
{{- if and $v.storage.etcd.secret (not $v.storage.etcd.servers) }}
  {{- fail "storage.etcd.secret needs storage.etcd.servers" }}
{{- end }}
{{- if and (or $v.kcp.proxyNames $v.kcp.shardRouterNames) (not $v.certificates.requestHeaderCA) }}
  {{- fail "kcp.proxyNames and kcp.shardRouterNames need certificates.requestHeaderCA: proxies are verified with it" }}
{{- end }}
{{- if and $v.certificates.requestHeaderCA (not (or $v.kcp.namelessProxy $v.kcp.proxyNames $v.kcp.shardRouterNames)) }}
  {{- fail "certificates.requestHeaderCA needs kcp.proxyNames or kcp.shardRouterNames: they name the proxies that krop believes. For a proxy without a common name, set kcp.namelessProxy" }}
{{- end }}
{{- if and $v.certificates.proxyClient (not $v.kcp.virtualWorkspacesURL) }}
  {{- fail "certificates.proxyClient needs kcp.virtualWorkspacesURL: it says where krop forwards requests to" }}
{{- end }}
{{- if and $v.host.inCluster $v.host.kubeconfigSecret }}
  {{- fail "host.inCluster and host.kubeconfigSecret exclude each other: there is one host" }}
{{- end }}
{{- if and $v.host.rules (not $v.host.inCluster) }}
  {{- fail "host.rules needs host.inCluster: on another cluster, apply the output of `krop manifests host`" }}
{{- end }}
{{- if and $v.host.identity (not (or $v.host.inCluster $v.host.kubeconfigSecret)) }}
  {{- fail "host.identity needs host.inCluster or host.kubeconfigSecret: without them there is no host" }}
{{- end }}
{{- if and $v.bootstrap.enabled (not $v.bootstrap.kubeconfigSecret) }}
  {{- fail "bootstrap.enabled needs bootstrap.kubeconfigSecret, the kubeconfig of an administrator of kcp" }}
{{- end }}
{{- if and $v.monitoring.serviceMonitor.enabled (not $v.monitoring.names) }}
  {{- fail "monitoring.serviceMonitor.enabled needs monitoring.names: krop shows its metrics to these clients only" }}
{{- end }}
{{- if and $v.certManager.kcpClient (not $v.kcp.url) }}
  {{- fail "certManager.kcpClient needs kcp.url: a kubeconfig in a Secret has a certificate already" }}
{{- end }}
{{- if and $v.certManager.proxyClient (not $v.certificates.proxyClient) }}
  {{- fail "certManager.proxyClient needs certificates.proxyClient, the Secret for the certificate" }}
{{- end }}
{{- if and $v.certManager.metricsClient (not $v.monitoring.names) }}
  {{- fail "certManager.metricsClient needs monitoring.names: the first is the certificate's" }}
{{- end }}
{{- if and (or $v.host.functionEgress $v.host.functionMaxRequests $v.host.functionMaxLimits) (not $v.host.functionNamespace) }}
  {{- fail "host.functionEgress, host.functionMaxRequests and host.functionMaxLimits need host.functionNamespace" }}
{{- end }}
{{- if and (or ($v.registryProxy).loginSecret ($v.registryProxy).noProxy) (not ($v.registryProxy).url) }}
  {{- fail "registryProxy.loginSecret and registryProxy.noProxy need registryProxy.url" }}
{{- end }}
{{- if ($v.backup).enabled }}
  {{- if not (and $v.backup.interval $v.backup.keep $v.backup.volume) }}
    {{- fail "backup.enabled needs backup.interval, backup.keep and backup.volume: upgrade with --reset-then-reuse-values to get their defaults" }}
  {{- end }}
  {{- $claim := $v.backup.volume.existingClaim }}
  {{- if and $v.storage.etcd.servers (not $claim) }}
    {{- fail "backup.enabled with storage.etcd.servers needs backup.volume.existingClaim, which is ReadWriteMany: several pods mount it at once, even during the upgrade of one replica" }}
  {{- end }}
  {{- if and (not $v.storage.etcd.servers) (eq ($claim | default "") ($v.storage.volume.existingClaim | default (include "krop.name" .))) }}
    {{- fail "backup.volume.existingClaim is the claim of krop's data: backups need a second volume" }}
  {{- end }}
{{- end }}
