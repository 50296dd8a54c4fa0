# No resource says holdsData. spec.owner only tells the checks whose data an object is: no child's name depends on it.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: depots}
spec:
  rollout: {minReadySeconds: 0}
  schema:
    group: data.example.org
    apiVersion: v1
    kind: Depot
    spec:
      owner: string
      size: integer
      rotation: string
      metrics: boolean
      plainName: boolean
      tracing: boolean | default=false
  defaultTarget: host
  dataPolicy: {allowed: [Orphan]}
  resources:
  - id: metrics
    includeWhen: ["${schema.spec.metrics}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: metrics}}
  - id: tracing
    includeWhen: ["${schema.spec.tracing}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: tracing}}
  - id: space
    template:
      apiVersion: v1
      kind: Namespace
      metadata: {name: space, labels: {owner: "${schema.spec.owner}", edit: first}}
  - id: server
    # Its claims exist then. They get no volumes, so its pods never run.
    readyWhen: ["${server.status.?replicas.orValue(0) == server.spec.replicas}"]
    template:
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {namespace: default, name: server, labels: {edit: first}}
      spec:
        replicas: ${schema.spec.size}
        podManagementPolicy: Parallel
        updateStrategy: {type: OnDelete} # or a rollout would wait for the pods
        persistentVolumeClaimRetentionPolicy: {whenScaled: Delete, whenDeleted: Delete}
        selector: {matchLabels: {owner: "${schema.spec.owner}"}}
        template:
          metadata: {labels: {owner: "${schema.spec.owner}"}}
          spec: {containers: [{name: main, image: example.org/depot}]}
        volumeClaimTemplates:
        - metadata: {name: "${schema.spec.owner}"}
          spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - id: shelves
    forEach: [{number: "${lists.range(schema.spec.size)}"}]
    template:
      apiVersion: operator.example.org/v1
      kind: Archive
      metadata: {namespace: default, name: "shelf-${string(number)}", labels: {owner: "${schema.spec.owner}", edit: first}}
  # Switching metrics off takes it out of the plan, which nobody has asked for.
  - id: journal
    template:
      apiVersion: operator.example.org/v1
      kind: Archive
      metadata: {namespace: default, name: journal, labels: {owner: "${schema.spec.owner}", metrics: "${metrics.metadata.name}"}}
  - id: login
    generate: {password: {length: 32, renewOn: "${schema.spec.rotation}"}}
    template:
      apiVersion: v1
      kind: Secret
      metadata: {namespace: default, name: login, labels: {owner: "${schema.spec.owner}", rotation: "${schema.spec.rotation}", edit: first}}
  - id: cert
    template:
      apiVersion: cert-manager.io/v1
      kind: Certificate
      metadata: {namespace: default, name: cert}
      # With plainName, both consumers name the same Secret. krop cannot tell that from one expression for the whole spec.
      spec: >-
        ${{"secretName": dyn((schema.spec.plainName ? schema.metadata.name : cert.metadata.name) + "-tls"),
        "dnsNames": dyn(["depot.example.org"]), "privateKey": dyn({"algorithm": "ECDSA"}),
        "issuerRef": dyn({"kind": "ClusterIssuer", "name": "example-ca"})}}
  - id: issued
    externalRef: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: "${cert.spec.secretName}"}}
  - id: connection
    target: consumer
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}", labels: {owner: "${schema.spec.owner}"}}
      data: {password: "${login.data.password}", key: "${issued.data['tls.key']}"}
