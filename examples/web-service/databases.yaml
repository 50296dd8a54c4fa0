# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: databases
spec:
  schema:
    group: platform.example.org
    apiVersion: v1alpha1
    kind: Database
    description: A PostgreSQL database.
    spec:
      instances: integer | default=1 minimum=1 maximum=3
      size: string | default="1Gi" pattern="^[1-9][0-9]{0,3}[MGT]i$"
    status:
      # The Secret beside the database, for the Pods of a WebService in the same namespace.
      hostSecret: ${credentials.metadata.name}
      secretName: ${connection.metadata.name}
  dataPolicy:
    allowed: [Orphan, Retain]
  rollout:
    stages:
    - {name: staging, workspaces: ["root:*:staging"], soak: 2h}
    - {name: production, needsApproval: true}
  hosts:
    namespaces: Isolated
    namespaceObjects:
    # Keeps the Pods of other consumers out. Those of no consumer get in, such as an operator's or a gateway's.
    - apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata: {name: tenant}
      spec:
        podSelector: {}
        ingress:
        - from:
          - podSelector: {}
          - namespaceSelector:
              matchExpressions:
              - {key: krop.opendefense.cloud/isolated-consumer, operator: DoesNotExist}
  defaultTarget: host
  resources:
  - id: cluster
    expose: [messages, logs, portforward]
    ports: [5432]
    template:
      apiVersion: postgresql.cnpg.io/v1
      kind: Cluster
      metadata: {name: "${schema.metadata.name}-db"}
      spec:
        instances: ${schema.spec.instances}
        storage: {size: "${schema.spec.size}"}
        resources: {requests: {cpu: 50m, memory: 256Mi}}
  - id: credentials
    externalRef:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${cluster.metadata.name}-app"}
  - id: connection
    target: consumer
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-postgres"}
      data: ${credentials.data}
