# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: teamdatabases
spec:
  schema:
    group: teams.example.org
    apiVersion: v1alpha1
    kind: TeamDatabase
    description: A PostgreSQL database. Its address and password arrive in a Secret.
    spec:
      size: string | default="1Gi" pattern="^[1-9][0-9]{0,3}[MGT]i$"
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
  resources:
  - id: cluster
    target: host
    template:
      apiVersion: postgresql.cnpg.io/v1
      kind: Cluster
      metadata: {name: "${schema.metadata.name}"}
      spec:
        instances: 1
        storage: {size: "${schema.spec.size}"}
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
