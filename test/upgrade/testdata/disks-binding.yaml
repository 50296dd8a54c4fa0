apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata:
  name: disks
spec:
  reference:
    export: {path: "root:provider", name: disks.example.org}
  permissionClaims:
  - {group: "", resource: configmaps, verbs: ["*"], state: Accepted, selector: {matchAll: true}}
  - {group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}
