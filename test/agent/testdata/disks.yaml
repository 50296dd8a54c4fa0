apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: NAME}
spec:
  schema:
    group: NAME.example.org
    apiVersion: v1alpha1
    kind: Store
    spec:
      disks: '[]string | default=["one"]'
      note: string
      zone: string
  resources:
  - id: disks
    holdsData: true
    forEach: [{disk: "${schema.spec.disks}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-${disk}"}
