# For kcp v0.33 and later, in krop's workspace and in each provider's. krop creates it where it is missing.
# It keeps kcp from creating a cached resource for one export's endpoint slice, which would take the others out of kcp's cache server.
apiVersion: cache.kcp.io/v1alpha1
kind: ClusterCachedResource
metadata:
  name: krop-routes
spec:
  group: apis.kcp.io
  version: v1alpha1
  resource: apiexportendpointslices
