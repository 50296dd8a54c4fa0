# For kcp v0.32. Brings krop's endpoint slices to kcp's cache server. All slices of kcp's own kind refer to the one in
# krop's workspace, and kcp empties them while it is missing.
apiVersion: cache.kcp.io/v1alpha1
kind: CachedResource
metadata:
  name: krop-endpoints
spec:
  group: endpoints.krop.opendefense.cloud
  version: v1alpha1
  resource: blueprintendpointslices
