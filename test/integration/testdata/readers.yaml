# An offering that reads what isn't its own: by name and by labels, from the consumer's workspace and from the
# provider's. Each is read by one child, so that a test sees which of them wait.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: readers
spec:
  schema:
    group: authoring.example.org
    apiVersion: v1alpha1
    kind: Reader
    spec:
      settings: string | required=true
      tier: string | default=none
      prices: string | default=list
      image: string | default=none
      shelf: string | default=none
    status:
      value: ${settings.data.value}
      keys: ${keys.map(k, k.metadata.name)}
  resources:
  - id: settings
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.settings}"}}
  - id: keys
    externalRef:
      apiVersion: v1
      kind: Secret
      metadata:
        namespace: ${schema.metadata.namespace}
        selector: {matchLabels: {tier: "${schema.spec.tier}"}}
  - id: prices
    shared: true
    target: provider
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.prices}", namespace: default}}
  - id: goods
    shared: true
    target: provider
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {selector: {matchExpressions: [{key: shelf, operator: In, values: ["${schema.spec.shelf}"]}]}}}
    readyWhen: ["${each.data.state == 'sold'}"]
  - id: image
    shared: true
    target: host
    includeWhen: ["${schema.spec.image != 'none'}"]
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.image}", namespace: default}}
  - id: imaged
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-imaged"}
      data: {image: "${image.data.digest}"}
  - id: valued
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-valued"}
      data: {value: "${settings.data.value}"}
  - id: listed
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-listed"}
      data: {keys: "${keys.map(k, k.metadata.name).join(',')}"}
  - id: priced
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-priced"}
      data: {price: "${prices.data.price}"}
  - id: sold
    forEach: [{good: "${goods}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-${good.metadata.name}"}
      data: {state: "${good.data.state}"}
  - id: plain
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-plain"}
      data: {for: "${schema.metadata.name}"}
