# Operations run for plants.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: plants}
spec:
  schema:
    group: chores.example.org
    apiVersion: v1
    kind: Plant
    spec:
      size: integer | default=0
      pot: string | default="clay"
  resources:
  - id: pot
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-pot"}
      data: {material: "${schema.spec.pot}"}
---
# The page shows the pipeline of seeds.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: seeds}
spec:
  schema:
    group: chores.example.org
    apiVersion: v1
    kind: Seed
    spec:
      dry: boolean | default=false
  pipeline:
    steps:
    - {name: sow, function: go-templating}
    - {name: soak, function: go-templating, includeWhen: ["${schema.spec.dry}"]}
  resources:
  - id: sprouts
    produced: {apiVersion: v1, kind: ConfigMap}
