# The step stays on the host after its instance, so the checks can count it. They finish it by writing data.saved.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: lockers}
spec:
  defaultInstance: {name: main}
  schema:
    group: life.example.org
    apiVersion: v1
    kind: Locker
    scope: Cluster
    spec:
      stuck: boolean | default=false
  defaultTarget: host
  resources:
  - id: content
    holdsData: true
    template:
      apiVersion: v1
      kind: Secret
      metadata: {namespace: default, name: content, labels: {locker: "${schema.metadata.uid}"}}
  - id: backup
    beforeDeletion: {timeout: 20s}
    readyWhen: ["${has(backup.data.saved)}"]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: backup, labels: {locker: "${schema.metadata.uid}"}}
      data: {source: "${content.metadata.uid}", stuck: "${string(schema.spec.stuck)}"}
