# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: caches
spec:
  schema:
    group: services.example.org
    apiVersion: v1alpha1
    kind: Cache
    description: A Valkey cache. Its address and a generated password arrive in a Secret.
    spec:
      memory: string | default="128Mi" pattern="^[1-9][0-9]{0,3}[MGT]i$" description="Memory of the server, such as 512Mi or 2Gi."
      rotation: string | default="initial" description="Change it to get a new password."
    status:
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
  defaultTarget: host
  resources:
  - id: credentials
    generate:
      password: {length: 32, renewOn: "${schema.spec.rotation}"}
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
            # Replaces the pod when the password changes.
            annotations: {rotation: "${schema.spec.rotation}"}
          spec:
            containers:
            - name: valkey
              image: valkey/valkey:8
              args: [--requirepass, $(password)]
              # Without a probe, a server that fails at its start is ready for a moment, and replaces the one that works.
              readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 5, timeoutSeconds: 5}
              resources:
                requests: {cpu: 25m, memory: "${schema.spec.memory}"}
                limits: {memory: "${schema.spec.memory}"}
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
  - id: connection
    target: consumer
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-cache"}
      stringData:
        host: ${service.metadata.name}.${service.metadata.namespace}.svc
      data:
        password: ${credentials.data.password}
