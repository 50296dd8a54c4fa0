# A cluster-scoped kind, and one with two versions.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: regions
spec:
  schema:
    group: listed.example.org
    apiVersion: v1
    kind: Region
    scope: Cluster
    spec:
      motto: string
  resources:
  - id: sign
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}", namespace: default}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: towns
spec:
  schema:
    group: listed.example.org
    apiVersion: v2
    kind: Town
    spec:
      motto: string
    previousVersions:
    - apiVersion: v1
      spec:
        motto: string
  resources:
  - id: sign
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}"}
