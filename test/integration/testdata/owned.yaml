# An offering whose children have fields and names that others know, on all planes.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: owned
spec:
  schema:
    group: owned.example.org
    apiVersion: v1alpha1
    kind: Owned
    spec:
      text: string | default="hello"
      level: string | default="1"
      server: string | required=true
  resources:
  - id: near
    externalFields: [data.level]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-owned"}
      data:
        text: ${schema.spec.text}
        level: ${schema.spec.level}
  - id: server
    target: host
    shared: true
    conflictPolicy: Adopt
    deletionPolicy: Orphan
    naming: {exact: true}
    externalFields: [data.level]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.spec.server}"}
      data:
        text: ${schema.spec.text}
        level: ${schema.spec.level}
  - id: record
    target: provider
    naming: {prefix: acme-, maxLength: 40}
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      data:
        text: ${schema.spec.text}
