apiVersion: krop.opendefense.cloud/v1alpha1
kind: PackageHeader
metadata: {name: teams}
spec: {version: VERSION}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: teams}
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Team
    spec:
      lead: string
  hosts: {names: [eu]}
  resources:
  - id: project
    template:
      apiVersion: example.org/v1alpha1
      kind: Project
      metadata: {name: "${schema.metadata.name}"}
      spec: {owner: "${schema.spec.lead}"}
  - id: near
    holdsData: true
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}"}
      data: {version: VERSION}
  - id: far
    target: host
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      data: {version: VERSION}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: census}
spec:
  for: {blueprint: teams}
  schedule: "@every 24h"
  writes:
  - {apiVersion: v1, kind: ConfigMap, namespace: default}
  steps:
  - name: count
    function: counter
