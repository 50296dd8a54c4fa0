apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: NAME}
spec:
  schema:
    group: NAME.example.org
    apiVersion: v1alpha1
    kind: Store
    spec: {size: integer | default=1}
    status: {size: "${int(settings.data.size)}"}
    scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}
  resources:
  - id: settings
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}", labels: {size: "${schema.spec.size == 0 ? 'no label' : 'some'}"}}
      data: {size: "${string(schema.spec.size)}"}
