# A type of workspaces that binds none of kcp's APIs, and has no initializer.
apiVersion: tenancy.kcp.io/v1alpha1
kind: WorkspaceType
metadata:
  name: plain
spec: {}
