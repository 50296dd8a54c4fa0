# As many ConfigMaps as are asked for. The status shows what somebody else writes into the first.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: wides}
spec:
  schema:
    group: bench.example.org
    apiVersion: v1
    kind: Wide
    spec: {count: integer}
    status: {observed: "${part[0].data.?observed.orValue('')}"}
  resources:
  - id: part
    forEach: [{i: "${lists.range(schema.spec.count)}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-${string(i)}"}
      data: {text: some text}
