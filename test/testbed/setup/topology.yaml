# A provider needs kcp's Partitions, which a workspace of the type universal has from the start.
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata:
  name: topology.kcp.io
spec:
  reference:
    export: {path: root, name: topology.kcp.io}
