# Fields that came with storage format 6.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: vaults}
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Vault
    description: A place for valuables.
    spec:
      rotation: integer | default=0
      open: boolean | default=true
    validations:
    - {rule: self.rotation >= 0, message: rotations count up}
  variables:
    name: ${schema.metadata.name}
  hosts: {names: [eu, us], select: "${'eu'}"}
  resources:
  - id: login
    generate:
      password: {length: 32, renewOn: "${schema.spec.rotation}"}
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${variables.name}-login"}
  - id: content
    holdsData: true
    after: [login]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${variables.name}-content"}
  - id: door
    target: host
    readyWhen: ["${door.data.open == 'true'}"]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${variables.name}-door"}
      data: {open: "${string(schema.spec.open)}"}
  - id: order
    target: provider
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${variables.name}-order"}
      data: {secretName: "${variables.name}-key"}
  - id: key
    target: provider
    externalRef:
      apiVersion: v1
      kind: Secret
      metadata: {namespace: default, name: "${order.data.secretName}"}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: signs}
spec:
  schema: {group: example.org, apiVersion: v1alpha1, kind: Sign}
  pipeline:
    composite: {kind: XSign, scope: LegacyCluster}
    steps:
    - {name: count, function: counter}
    - {name: ready, function: auto-ready}
  resources:
  - id: boards
    produced: {apiVersion: v1, kind: ConfigMap}
