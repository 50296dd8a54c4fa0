# Beside kcp's own chart, set image.repository and kcp.release: see docs/admin/install.md. Otherwise set all that is marked "required":
# see docs/admin/install-with-own-certificates.md. The folder examples has complete values.

image:
  # Required. Where you have pushed the image, such as registry.example.org/krop.
  repository: ""
  # The version of the chart if empty.
  tag: ""
  # sha256:..., takes the place of the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# More than one needs storage.etcd.
replicas: 1

# Stops krop, but keeps a pod with its volumes for krop backup, krop restore and krop check.
maintenance: false

# Required. https://host:port at which kcp's shards reach krop. For kcp v0.32, it is the root shard's --shard-virtual-workspace-url.
# krop finds other shards by itself: see examples/shards.yaml.
externalURL: ""

# Where users reach krop for watches, which then occupy no shard: see docs/admin/size.md. "same-origin" if their front-proxy sends
# /services/krop/ to krop, as with front-proxy-values.yaml. Or https://host:port of krop. If empty, shards forward all watches.
# It has no effect after kcp v0.32.
watchRedirect: ""

kcp:
  # The release of kcp's own chart in this namespace, which needs one of this chart's files kcp-*values.yaml. krop then gets its
  # certificates from kcp's Issuers, derives the addresses, and bootstraps in an init container.
  release: ""
  # The name of that release's Service for the shard, if nameOverride or fullnameOverride has changed it.
  fullname: ""
  # With release: krop gets no proxy certificate, and serves none of kcp's own virtual workspaces at its address. Set it after kcp v0.32.
  withoutForwarding: false
  # krop's user in kcp: the common name of its client certificate.
  user: krop
  # Path of krop's own workspace. root:krop if empty.
  workspace: ""
  # Required. Common names of the shards' client certificates, which kcp has as --shard-client-cert-file.
  shardNames: []
  # Common names of routers between shards and krop. Never list a proxy that users reach.
  shardRouterNames: []
  # Common names of proxies that name users in request headers.
  proxyNames: []
  # Also accept a proxy whose certificate has no common name, as the front-proxy of kcp's chart. It speaks only for users.
  namelessProxy: false
  # For kcp v0.32: https://host:port at which kcp itself serves its virtual workspaces, or that of the root shard's router.
  virtualWorkspacesURL: ""
  # How krop reaches kcp as its own user. Required: either a Secret with the key "kubeconfig" ...
  kubeconfigSecret: ""
  # ... or https://host:port of kcp, with certificates.kcpCA and certificates.kcpClient. With several shards, either leads to the front-proxy.
  url: ""

# Names of Secrets. Those of certificates have the keys tls.crt and tls.key.
certificates:
  # The only key that is mounted of clientCA, kcpCA and requestHeaderCA; ca.crt if empty. For the Secrets of cert-manager's CA Issuers
  # set tls.crt: their ca.crt is the root, which also verifies the certificates of all other authorities below it.
  authorityKey: ""
  # krop's own, for externalURL. A ServiceMonitor needs its authority too, as ca.crt.
  serving: krop-serving
  # The authority of shards' and users' client certificates.
  clientCA: kcp-client-ca
  # With kcp.url: the authority of kcp's serving certificate, and the certificate of krop's user in kcp.
  kcpCA: kcp-serving-ca
  kcpClient: krop-kcp-client
  # The authority of proxies' certificates. Needed with kcp.proxyNames, kcp.namelessProxy and kcp.shardRouterNames.
  requestHeaderCA: ""
  # The certificate with which krop names users to kcp when it forwards requests to kcp.virtualWorkspacesURL. If kcp has
  # --requestheader-allowed-names, add its common name there.
  proxyClient: ""

# cert-manager issues the certificates that have an issuer here, into the Secrets above. An issuer is
# {name: ..., kind: Issuer or ClusterIssuer, group: cert-manager.io}.
certManager:
  serving: {}
  kcpClient: {}
  proxyClient: {}
  metricsClient: {}

storage:
  # Prefix of krop's keys in etcd; /krop if empty. Installations that share an etcd need different ones. Don't change it later: krop
  # does not move its data.
  prefix: ""
  # A Secret with an EncryptionConfiguration under the key "config.yaml". Without it, objects are stored unencrypted. krop reads
  # it when it starts.
  encryptionSecret: ""
  # For the embedded etcd, which runs unless there are etcd.servers.
  volume:
    size: 10Gi
    # The cluster's default if empty.
    storageClassName: ""
    # Use this claim instead of a new one.
    existingClaim: ""
  etcd:
    # URLs, such as https://etcd-0.etcd:2379. They move no data: for an existing installation, see docs/admin/move-to-an-etcd-cluster.md.
    servers: []
    # A Secret with ca.crt, tls.crt and tls.key.
    secret: ""

# Backups that krop's pod takes on a schedule: see docs/admin/back-up-and-restore.md.
backup:
  enabled: false
  interval: 1h
  # How many stay. The volume needs room for one more.
  keep: 24
  # It stays when the release is uninstalled.
  volume:
    size: 20Gi
    # The cluster's default if empty. Prefer one that does not fail together with storage.volume.
    storageClassName: ""
    # Use this claim instead of a new one. Required with storage.etcd.servers, where it has to be ReadWriteMany.
    existingClaim: ""

# The Kubernetes cluster where blueprints may create children with target: host.
host:
  # The cluster that krop runs in is the host.
  inCluster: false
  # RBAC rules for the kinds that blueprints may compose there, with inCluster. All providers share them.
  rules: []
  # Another cluster is the host: a Secret with the key "kubeconfig".
  kubeconfigSecret: ""
  # Accepts another cluster as the host than the one that krop has used so far: the UID of its namespace kube-system.
  identity: ""
  # An existing namespace in which krop runs the images of all providers' Functions. With inCluster, the chart grants the rights there.
  functionNamespace: ""
  # What Functions there may connect to, if they ask for egress: "10.8.0.0/16:443", or "*:443" for all public addresses.
  functionEgress: []
  # The most that each of them may ask for. By default, {cpu: 50m, memory: 64Mi} and {cpu: 2, memory: 1Gi}.
  functionMaxRequests: {}
  functionMaxLimits: {}

# How long krop keeps orphans without data, such as 72h. 24h if empty. The first period is for an absent binding, namespace or instance,
# the second for an absent provider.
orphanGracePeriod: ""
providerGracePeriod: ""

# Addresses that providers may make krop call, as those of admission webhooks, Hosts, Functions and registries: "*.hooks.example.org:443", "10.8.0.0/16".
allowedAddresses: []
# Addresses of Functions that krop may call without TLS, in the same form.
allowedPlaintextAddresses: []

# An HTTP proxy for the registries of Packages. They still have to be in allowedAddresses.
registryProxy:
  # Such as http://proxy.example.org:3128.
  url: ""
  # A Secret with USER:PASSWORD in the key "login".
  loginSecret: ""
  # Addresses that krop calls without the proxy, in the form of allowedAddresses.
  noProxy: []

# Runs krop bootstrap before each installation and upgrade. With kcp.release, set only bindGroups.
bootstrap:
  enabled: false
  # A Secret with the key "kubeconfig" of an administrator of kcp. Required with enabled.
  kubeconfigSecret: ""
  # Groups whose members may become providers, besides kcp's administrators. If empty, all groups but system:authenticated stay.
  bindGroups: []

service:
  type: ClusterIP
  port: 7443
  annotations: {}

monitoring:
  # Common names of client certificates that may read /metrics.
  names: []
  # These need the Prometheus operator.
  serviceMonitor:
    enabled: false
    labels: {}
    interval: 30s
    # A Secret with tls.crt and tls.key, whose common name is in monitoring.names.
    clientCertificate: krop-metrics-client
  alerts:
    enabled: false
    labels: {}
  # A ConfigMap that Grafana's sidecar finds by its label.
  dashboard:
    enabled: false
    labels: {grafana_dashboard: "1"}

# More flags of krop serve, and volumes for the files that they name, such as those of --tracing-config-file and --audit-policy-file.
extraArgs: []
extraVolumes: []
extraVolumeMounts: []
# Variables of krop's container, such as {name: GOMEMLIMIT, value: 1500MiB}. krop bootstrap does not get them.
env: []

resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}

serviceAccount:
  annotations: {}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
# A constraint without a labelSelector gets that of krop's pods.
topologySpreadConstraints: []
priorityClassName: ""

# Changes to the security contexts of all pods and all containers. A field that is null is removed. By default, they pass the
# Pod Security Standard "restricted", with a read-only root file system and 65532 as runAsUser, runAsGroup and fsGroup.
podSecurityContext: {}
securityContext: {}
