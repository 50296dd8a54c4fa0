# Providers need nothing special for kcp v0.32. This copy of ../20-partition.yaml is for scripts that also apply this folder.
apiVersion: topology.kcp.io/v1alpha1
kind: Partition
metadata:
  name: krop-no-shard
spec:
  selector:
    matchLabels:
      krop.opendefense.cloud/no-shard: "true"
