apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: vaults}
spec:
  schema: {group: example.org, apiVersion: v1alpha1, kind: Vault, spec: {text: string}}
  resources:
  - id: secret
    target: host
    deletionPolicy: Orphan
    template:
      apiVersion: v1
      kind: Secret
      metadata: {namespace: default, name: "${schema.metadata.name}", labels: {vault: "${schema.metadata.name}"}}
