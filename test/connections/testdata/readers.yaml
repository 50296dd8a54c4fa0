apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: readers}
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Reader
    spec: {text: string}
    status: {selected: "${size(selected)}", named: "${named.metadata.name}"}
  resources:
  - id: selected
    shared: true
    target: host
    externalRef: {apiVersion: v1, kind: Secret, metadata: {namespace: default, selector: {matchLabels: {vault: "${schema.metadata.name}"}}}}
  - id: named
    shared: true
    target: host
    externalRef: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: "${schema.spec.text}"}}
