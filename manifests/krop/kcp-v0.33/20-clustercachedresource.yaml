# For kcp v0.33 and later. Brings krop's endpoint slices to kcp's cache server. All slices of kcp's own kind refer to the one in
# krop's workspace, and kcp empties them while it is missing.
apiVersion: cache.kcp.io/v1alpha1
kind: ClusterCachedResource
metadata:
  name: krop-endpoints
spec:
  group: endpoints.krop.opendefense.cloud
  version: v1alpha1
  resource: blueprintendpointslices
