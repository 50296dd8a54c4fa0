apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: stores}
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Store
    spec:
      text: string | default="first"
      note: string
    status:
      echo: ${settings.data.text}
  resources:
  - id: login
    holdsData: true
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-login"}
      stringData: {password: "${schema.spec.text}"}
  - id: settings
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-settings"}
      data: {text: "${schema.spec.text}"}
