apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: pings
spec:
  schema:
    group: watches.example.org
    apiVersion: v1alpha1
    kind: Ping
    spec:
      text: string | default="hello"
  resources:
  - id: text
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}"}
      data:
        text: ${schema.spec.text}
