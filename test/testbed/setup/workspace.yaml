# A workspace below root.
apiVersion: tenancy.kcp.io/v1alpha1
kind: Workspace
metadata:
  name: {{.User}}
spec:
  type:
    name: {{.Type}}
    path: root
  {{- with .Shard}}
  location:
    selector:
      matchLabels: {name: {{.}}}
  {{- end}}
