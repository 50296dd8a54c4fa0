# Values for kcp's own chart, for a kcp after v0.32 that lacks the flags of kcp-forwarder-values.yaml. They fit the release "krop": see
# docs/admin/install.md.
# Helm replaces lists. If your values set one of these three, add these entries to yours.
kcp:
  extraFlags:
    - --feature-gates=CacheAPIs=true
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
