# The kind of watched.yaml as an API that workspaces bind. All of them then share one watch cache in kcp, as they do in krop.
apiVersion: apis.kcp.io/v1alpha1
kind: APIResourceSchema
metadata: {name: v1.bares.bench.example.org}
spec:
  group: bench.example.org
  names: {kind: Bare, listKind: BareList, plural: bares, singular: bare}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      type: object
      properties:
        spec: {type: object, properties: {text: {type: string}}}
        status: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apis.kcp.io/v1alpha2
kind: APIExport
metadata: {name: bares.bench.example.org}
spec:
  resources:
  - {group: bench.example.org, name: bares, schema: v1.bares.bench.example.org, storage: {crd: {}}}
