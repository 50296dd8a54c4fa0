# Values for kcp's own chart, for a kcp that has the flag --virtual-resource-endpoint-client-cert-file. Others do not start with them. They
# fit the release "krop": see docs/admin/install.md.
# Helm replaces lists. If your values set one of these three, add these entries to yours.
kcp:
  extraFlags:
    - --feature-gates=CacheAPIs=true
    - --virtual-resource-endpoint-client-cert-file=/etc/krop/forwarder-client/tls.crt
    - --virtual-resource-endpoint-client-key-file=/etc/krop/forwarder-client/tls.key
  extraVolumes:
    - name: krop-forwarder-client
      secret:
        secretName: krop-forwarder-client
  extraVolumeMounts:
    - name: krop-forwarder-client
      mountPath: /etc/krop/forwarder-client
      readOnly: true
