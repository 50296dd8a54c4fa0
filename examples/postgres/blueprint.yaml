# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: postgresclusters
spec:
  schema:
    group: services.example.org
    apiVersion: v1alpha1
    kind: PostgresCluster
    description: A PostgreSQL cluster. Its address and password arrive in a Secret.
    spec:
      instances: integer | default=1 minimum=1 maximum=5 description="Number of servers. One is the primary, and the others are replicas."
      size: string | default="1Gi" pattern="^[1-9][0-9]{0,3}[MGT]i$" description="Storage of each server, such as 10Gi."
    status:
      readyInstances: ${cluster.status.readyInstances}
      secretName: ${connection.metadata.name}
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
  dataPolicy:
    allowed: [Retain]
  resources:
  # krop knows when this kind is ready, and that it holds data. The operator gives its Pods probes.
  - id: cluster
    target: host
    template:
      apiVersion: postgresql.cnpg.io/v1
      kind: Cluster
      metadata: {name: "${schema.metadata.name}-db"}
      spec:
        instances: ${schema.spec.instances}
        storage: {size: "${schema.spec.size}"}
        resources: {requests: {cpu: 100m, memory: 256Mi}}
  - id: credentials
    target: host
    externalRef:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${cluster.metadata.name}-app"}
  - id: connection
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-postgres"}
      data: ${credentials.data}
