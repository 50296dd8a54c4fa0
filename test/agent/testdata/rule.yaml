apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: NAME}
spec:
  schema:
    group: NAME.example.org
    apiVersion: v1alpha1
    kind: Store
    spec:
      wanted: boolean | default=true
      base: boolean | default=true
      text: string | default="first"
  resources:
  - id: input
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-input"}}
  - id: base
    includeWhen: ["${schema.spec.base}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-base"}}
  - id: disk
    target: provider
    holdsData: true
    includeWhen: ["${schema.spec.wanted}"]
    forEach: [{x: "${input.data.names.split(',')}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "disk-${x}", labels: {role: disk}}
      data: {base: "${base.metadata.name}", text: "${schema.spec.text}"}
  - id: plain
    target: provider
    includeWhen: ["${schema.spec.wanted}"]
    forEach: [{x: "${input.data.names.split(',')}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "plain-${x}", labels: {role: plain}}
      data: {base: "${base.metadata.name}"}
