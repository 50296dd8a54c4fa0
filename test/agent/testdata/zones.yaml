apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: NAME}
spec:
  schema:
    group: NAME.example.org
    apiVersion: v1alpha1
    kind: Store
    scope: Cluster
    spec:
      text: string | default="first"
      namespace: string | default="default"
  resources:
  - id: settings
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: "${schema.spec.namespace}", name: "${schema.metadata.name}-settings"}
