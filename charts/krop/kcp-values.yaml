# Values for kcp's own chart, for kcp v0.32. They fit the release "krop" in the namespace "kcp": see docs/admin/install.md.
# Helm replaces lists. If your values set one of these three, add these entries to yours.
kcp:
  extraFlags:
    - --feature-gates=CacheAPIs=true
    - --shard-virtual-workspace-url=https://krop.kcp.svc:7443
    - --shard-client-cert-file=/etc/krop/shard-client/tls.crt
    - --shard-client-key-file=/etc/krop/shard-client/tls.key
  extraVolumes:
    - name: krop-shard-client
      secret:
        secretName: krop-shard-client
  extraVolumeMounts:
    - name: krop-shard-client
      mountPath: /etc/krop/shard-client
      readOnly: true
