apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata:
  name: projects
spec:
  reference:
    export: {path: "root:provider", name: projects.example.org}
  permissionClaims:
  - {group: "", resource: configmaps, verbs: ["*"], state: Accepted, selector: {matchAll: true}}
  - {group: "", resource: serviceaccounts, verbs: ["*"], state: Accepted, selector: {matchAll: true}}
  - {group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}
