package wire

// ForwarderName is the common name and the group that kcp wants in a shard's --virtual-resource-endpoint-client-cert-file. Unlike the
// shard's own certificate, that one has no rights in kcp, which is why a shard may show it to any address in a tenant's endpoint slice.
const ForwarderName = "system:kcp:virtual-resource-forwarder"
