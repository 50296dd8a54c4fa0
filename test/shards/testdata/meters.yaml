apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: meters}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Meter, spec: {reading: string}}
  resources:
  - id: display
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}"}
      data: {reading: "${schema.spec.reading}"}
