# For kcp v0.32. All of krop's endpoint slices refer to this, and kcp empties them while it is missing. What it caches has no secret.
apiVersion: cache.kcp.io/v1alpha1
kind: CachedResource
metadata:
  name: krop-endpoints
spec:
  group: endpoints.krop.opendefense.cloud
  version: v1alpha1
  resource: blueprintendpointslices
