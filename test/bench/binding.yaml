apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: bares}
spec:
  reference: {export: {path: "root:provider", name: bares.bench.example.org}}
  permissionClaims:
  - {group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}
---
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: fives}
spec:
  reference: {export: {path: "root:provider", name: fives.bench.example.org}}
  permissionClaims:
  - {group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}
  - {group: "", resource: configmaps, verbs: ["*"], state: Accepted, selector: {matchAll: true}}
---
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: hosteds}
spec:
  reference: {export: {path: "root:provider", name: hosteds.bench.example.org}}
  permissionClaims:
  - {group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}
---
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: pieces}
spec:
  reference: {export: {path: "root:provider", name: pieces.bench.example.org}}
  permissionClaims:
  - {group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}
  - {group: "", resource: configmaps, verbs: ["*"], state: Accepted, selector: {matchAll: true}}
