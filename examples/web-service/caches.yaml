# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: caches
spec:
  schema:
    group: platform.example.org
    apiVersion: v1alpha1
    kind: Cache
    description: A Valkey cache.
    spec:
      memory: string | default="64Mi" pattern="^[1-9][0-9]{0,3}[MG]i$"
    status:
      host: ${service.metadata.name}
      hostSecret: ${credentials.metadata.name}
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
  - id: credentials
    holdsData: false # a new cache can have a new password
    generate:
      password: {}
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-cache"}
  - id: server
    expose: [messages, logs]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: "${schema.metadata.name}-cache"}
      spec:
        selector:
          matchLabels: {cache: "${schema.metadata.name}"}
        template:
          metadata:
            labels: {cache: "${schema.metadata.name}"}
          spec:
            automountServiceAccountToken: false
            containers:
            - name: valkey
              image: valkey/valkey:8
              args: [--requirepass, $(password)]
              readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 5, timeoutSeconds: 5}
              resources:
                requests: {cpu: 5m, memory: "${schema.spec.memory}"}
              envFrom:
              - secretRef: {name: "${credentials.metadata.name}"}
  - id: service
    template:
      apiVersion: v1
      kind: Service
      metadata: {name: "${schema.metadata.name}-cache"}
      spec:
        selector: {cache: "${schema.metadata.name}"}
        ports: [{port: 6379}]
