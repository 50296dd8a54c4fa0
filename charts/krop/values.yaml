# What an installation has to set is marked "required". The folder examples has complete values, and docs/admin.md explains
# topologies, certificates and the flags of krop serve.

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

# Required. https://host:port at which kcp's shards reach krop. For kcp v0.32, it is the root shard's --shard-virtual-workspace-url.
# krop finds other shards by itself: see examples/shards.yaml.
externalURL: ""

kcp:
  # krop's user in kcp: the common name of its client certificate.
  user: krop
  # Path of krop's own workspace. root:krop if empty.
  workspace: ""
  # Common names of the shards' client certificates, which kcp has as --shard-client-cert-file. If empty, krop takes clients of the group
  # system:masters for shards.
  shardNames: []
  # Common names of routers between shards and krop. Never list a proxy that users reach.
  shardRouterNames: []
  # Common names of proxies that name users in request headers.
  proxyNames: []
  # For kcp v0.32: https://host:port at which kcp itself serves its virtual workspaces, or that of the root shard's router.
  virtualWorkspacesURL: ""
  # How krop reaches kcp as its own user. Required: either a Secret with the key "kubeconfig" ...
  kubeconfigSecret: ""
  # ... or https://host:port of kcp, with certificates.kcpCA and certificates.kcpClient. With several shards, either leads to the front-proxy.
  url: ""

# Names of Secrets. Those of certificates have the keys tls.crt and tls.key, those of authorities have ca.crt.
certificates:
  # krop's own, for externalURL. A ServiceMonitor needs its authority too, as ca.crt.
  serving: krop-serving
  # The authority of shards' and users' client certificates.
  clientCA: kcp-client-ca
  # With kcp.url: the authority of kcp's serving certificate, and the certificate of krop's user in kcp.
  kcpCA: kcp-serving-ca
  kcpClient: krop-kcp-client
  # The authority of proxies' certificates. Needed with kcp.proxyNames and kcp.shardRouterNames.
  requestHeaderCA: ""
  # The certificate with which krop names users to kcp when it forwards requests to kcp.virtualWorkspacesURL. kcp has its common name in
  # --requestheader-allowed-names.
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
    # URLs, such as https://etcd-0.etcd:2379.
    servers: []
    # A Secret with ca.crt, tls.crt and tls.key.
    secret: ""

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

# Runs krop bootstrap before each installation and upgrade.
bootstrap:
  enabled: false
  # A Secret with the key "kubeconfig" of an administrator of kcp. Required with enabled.
  kubeconfigSecret: ""
  # Groups whose members may become providers.
  bindGroups: ["system:authenticated"]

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
priorityClassName: ""
