# Five ConfigMaps in two levels: three read what the server has made of two. The status shows what somebody else writes into the first.
# Apart from its apiVersion, this is also a blueprint of kro.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: layers}
spec:
  schema:
    group: bench.example.org
    apiVersion: v1
    kind: Layer
    spec: {text: string}
    status: {observed: "${a.data.?observed.orValue('')}"}
  resources:
  - id: a
    readyWhen: ["${a.data.?health.orValue('') != 'broken'}"]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-0"}
      data: {text: "${d.metadata.uid}"}
  - id: b
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-1"}
      data: {text: "${d.metadata.uid}"}
  - id: c
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-2"}
      data: {text: "${e.metadata.uid}"}
  - id: d
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-3"}
      data: {text: "${schema.spec.text}"}
  - id: e
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-4"}
      data: {text: "${schema.spec.text}"}
