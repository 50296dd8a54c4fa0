apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: safes}
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Safe
    plural: safes
    metadata:
      validation: {name: maxLength=8}
    spec:
      text: string | default="coins"
  resources:
  - id: key
    target: provider
    generate:
      password: {length: 24}
    template:
      apiVersion: v1
      kind: Secret
      metadata: {namespace: default, name: key, labels: {safe: "${schema.metadata.name}"}}
  - id: content
    target: provider
    holdsData: true
    deletionPolicy: Orphan
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: content}
      data: {text: "${schema.spec.text}", key: "${key.metadata.name}"}
