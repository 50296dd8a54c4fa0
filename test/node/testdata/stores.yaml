# Its env takes many small maps, or one long text.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: stores}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Store, spec: {edit: integer, env: "[]map[string]string"}}
  resources:
  - id: settings
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}"}
      data: {edit: "${string(schema.spec.edit)}"}
