# Children on all three planes, with nothing that the oldest version of krop does not know.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: disks
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Disk
    scope: Cluster
    spec:
      zones: "[]string"
  resources:
  - id: record
    target: provider
    deletionPolicy: Orphan
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      data: {disk: "${schema.metadata.name}"}
  - id: copies
    target: host
    forEach: [{zone: "${schema.spec.zones}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}-${zone}"}
      data: {record: "${record.metadata.name}"}
  - id: access
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      data: {record: "${record.metadata.name}"}
