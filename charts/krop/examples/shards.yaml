# For kcp v0.32 with several shards, each with a router that sends /services/krop/ to the Service: see docs/admin/run-with-shards.md.
image:
  repository: registry.example.org/krop
replicas: 2
# The root shard's router. krop finds the others in kcp's Shard objects.
externalURL: https://router-root.kcp.example.org:6443
kcp:
  # The front-proxy, which knows the shard of each workspace.
  url: https://kcp.example.org:6443
  virtualWorkspacesURL: https://router-root.kcp.example.org:6443
  # If all shards share one name, and all routers another, a new shard needs no change here.
  shardNames: [kcp-shard]
  shardRouterNames: [kcp-router]
certificates:
  requestHeaderCA: kcp-requestheader-ca
storage:
  etcd:
    servers: ["https://etcd-0.etcd:2379", "https://etcd-1.etcd:2379", "https://etcd-2.etcd:2379"]
    secret: krop-etcd
# This also lets krop list the shards.
bootstrap:
  enabled: true
  kubeconfigSecret: kcp-admin
