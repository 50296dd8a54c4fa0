# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: networks
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Network
    description: An address range, divided into subnets.
    spec:
      range: string | required=true immutable=true validation="isCIDR(self)" maxLength=43
      subnets: map[string]integer | description="The length of the prefix for each subnet."
    status:
      allocated: ${int(pipeline.status.allocated)}
  pipeline:
    steps:
    - name: allocate
      function: subnets
  resources:
  - id: subnets
    produced: {apiVersion: v1, kind: ConfigMap}
  - id: routes                         # a template can read what the function has produced
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-routes"}
      data: {ranges: '${subnets.map(s, s.data.range).join(",")}'}
