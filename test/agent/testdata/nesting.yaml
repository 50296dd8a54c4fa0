apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: NAME}
spec:
  schema:
    group: NAME.example.org
    apiVersion: v1alpha1
    kind: Store
    spec:
      text: string | default="first"
      nests: boolean | default=true
  resources:
  - id: own
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-own"}
  - id: inner
    includeWhen: ["${schema.spec.nests}"]
    template:
      apiVersion: shared.example.org/v1alpha1
      kind: Store
      metadata: {name: "${schema.metadata.name}-inner"}
      spec: {text: "${schema.spec.text}"}
