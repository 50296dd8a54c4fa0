# Fields that came with storage format 7.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: mailboxes}
spec:
  defaultClaims: Own
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: Mailbox
    from: {resource: queue, spec: [address]}
    status:
      state: ${queue.spec.tier}
  resources:
  - id: queue
    target: provider
    holdsData: false
    unique: [spec.address]
    readyWhen: ["${queue.spec.tier != ''}"]
    template:
      apiVersion: broker.example.org/v1
      kind: Queue
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      spec: {tier: slow}
  - id: plate
    target: host
    conflictPolicy: Adopt
    naming: {exact: true}
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}-plate"}
      data: {name: "${uniqueName}"}
