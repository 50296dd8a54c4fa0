# krop as a virtual workspace. kcp-operator adds the flags for certificates, address and kubeconfig, and makes the Service
# krop-virtual-workspace.
apiVersion: operator.kcp.io/v1alpha1
kind: VirtualWorkspace
metadata:
  name: krop
spec:
  # One krop serves all shards.
  target:
    rootShardRef:
      name: root
  # Where users reach the front-proxy.
  external:
    hostname: kcp.example.org
    port: 6443
  # Where you have pushed krop's image.
  image:
    repository: registry.example.org/krop
    tag: latest
  command: [/usr/bin/krop, serve]
  kubeconfigSecretRef:
    name: krop-kubeconfig
  # Creates root:krop and the blueprint API. It runs before each start of krop, and changes only what differs.
  initContainers:
  - name: bootstrap
    kubeconfigSecretRef:
      name: krop-bootstrap-kubeconfig
    command: [/usr/bin/krop, bootstrap]
    args:
    - --kubeconfig=/etc/kcp/init-kubeconfig/kubeconfig
    - --krop-user=krop
    # Where shards reach krop: its Service.
    - --external-url=https://krop-virtual-workspace.default.svc.cluster.local:6443
  extraArgs:
  # The names in the shards' certificates: that of the RootShard, and shard-NAME for each Shard.
  - --shard-names=root,shard-europe
  # krop's data, under the prefix /krop. Without an etcd cluster, use one replica and a volume at /var/lib/krop.
  - --etcd-servers=http://etcd.default.svc.cluster.local:2379
  replicas: 2
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 2Gi}
  logging:
    level: 2
