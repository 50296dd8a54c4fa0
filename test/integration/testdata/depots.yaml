# A collection with data that waits for another resource as soon as the memory changes, and fields that are easy to mistype.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: depots
spec:
  schema:
    group: depot.example.org
    apiVersion: v1alpha1
    kind: Depot
    spec:
      memory: string | default="64Mi"
      volumes: '[]string | default=[]'
      ratio: float
      count: integer
      tags: map[string]string
  resources:
  - id: server
    readyWhen: ['${server.data.memory == "64Mi"}']
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}"}
      data: {memory: "${schema.spec.memory}"}
  - id: disks
    holdsData: true
    forEach:
    - volume: ${schema.spec.volumes}
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-${volume}"}
      data: {server: "${server.metadata.name}"}
