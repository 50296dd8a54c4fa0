# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: webservices
spec:
  schema:
    group: platform.example.org
    apiVersion: v1alpha1
    kind: WebService
    description: A web service with what it needs.
    shortNames: [web]
    spec:
      image: string | required=true description="Serves on port 8080. With the argument migrate or nightly, it does that job and exits."
      replicas: integer | default=2 minimum=0 maximum=10
      memory: string | default="32Mi"
      config: map[string]string | default={}
      secretName: string | description="A Secret of yours whose keys become environment variables."
      hostname: string | pattern="^[a-z][a-z0-9-]*\\.example\\.org$"
      database:
        enabled: boolean | default=false
        instances: integer | default=1 minimum=1 maximum=3
        size: string | default="1Gi"
      cache:
        enabled: boolean | default=false
      nightly: string | description="A cron schedule for the nightly job. Without it, there is none."
    status:
      url: https://${route.spec.rules[0].host}
      availableReplicas: ${app.status.availableReplicas}
    scale:
      specReplicasPath: .spec.replicas
      statusReplicasPath: .status.availableReplicas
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
  variables:
    labels: {web: "${schema.metadata.name}"}
    env:
    - name: DATABASE_URL
      valueFrom:
        secretKeyRef: {name: "${database.status.hostSecret}", key: uri}
    - name: CACHE_HOST
      value: ${cache.status.host}
    - name: CACHE_PASSWORD
      valueFrom:
        secretKeyRef: {name: "${cache.status.hostSecret}", key: password}
    allEnv: >-
      ${(has(database.metadata) ? [dyn(variables.env[0])] : []) +
        (has(cache.metadata) ? [dyn(variables.env[1]), dyn(variables.env[2])] : [])}
    envFrom:
    - configMapRef: {name: "${config.metadata.name}"}
    - '${has(secret.metadata) ? {"secretRef": {"name": secret.metadata.name}} : omit()}'
  resources:
  - id: database
    target: consumer
    includeWhen: ["${schema.spec.database.enabled}"]
    expose: [logs, portforward]
    ports: [5432]
    template:
      apiVersion: platform.example.org/v1alpha1
      kind: Database
      metadata: {name: "${schema.metadata.name}"}
      spec:
        instances: ${schema.spec.database.instances}
        size: ${schema.spec.database.size}
  - id: cache
    target: consumer
    includeWhen: ["${schema.spec.cache.enabled}"]
    holdsData: false
    expose: [logs]
    template:
      apiVersion: platform.example.org/v1alpha1
      kind: Cache
      metadata: {name: "${schema.metadata.name}"}
      spec: {}
  - id: own
    target: consumer
    includeWhen: ["${has(schema.spec.secretName)}"]
    externalRef:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.spec.secretName}"}
  - id: secret
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-secret"}
      data: ${own.?data}
  # Each content has its own name, so old Pods keep theirs until they are replaced.
  - id: config
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: ${schema.metadata.name}-${"%x".format([hash.sha256(json.marshal(schema.spec.config))]).substring(0, 8)}
      data: ${schema.spec.config}
  - id: migration
    includeWhen: ["${schema.spec.database.enabled}"]
    optional: [cache, secret]
    updatePolicy: RunOnce
    repeatOn: ${schema.spec.image} ${database.metadata.uid} # a new image or a new database, and no new setting
    expose: [messages, logs, run]
    readyWhen: ["${migration.status.succeeded > 0}"]
    template:
      apiVersion: batch/v1
      kind: Job
      metadata: {name: "${schema.metadata.name}-migration"}
      spec:
        backoffLimit: 1
        template:
          spec:
            restartPolicy: Never
            automountServiceAccountToken: false
            containers:
            - name: migrate
              image: ${schema.spec.image}
              args: [migrate]
              env: ${variables.allEnv}
              envFrom: ${variables.envFrom}
              resources: {requests: {cpu: 5m, memory: 32Mi}}
  - id: app
    after: [migration]
    optional: [database, cache, secret]
    expose: [messages, logs, portforward, exec]
    ports: [8080]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: "${schema.metadata.name}"}
      spec:
        replicas: ${schema.spec.replicas}
        selector:
          matchLabels: ${variables.labels}
        template:
          metadata:
            labels: ${variables.labels}
            annotations: # replaces the Pods when the team changes its Secret
              secret: '${"%x".format([hash.sha256(json.marshal(secret.?data.orValue({})))])}'
          spec:
            automountServiceAccountToken: false
            containers:
            - name: app
              image: ${schema.spec.image}
              ports: [{name: http, containerPort: 8080}]
              readinessProbe: {httpGet: {path: /, port: http}, periodSeconds: 5, timeoutSeconds: 5}
              lifecycle: {preStop: {sleep: {seconds: 5}}}
              env: ${variables.allEnv}
              envFrom: ${variables.envFrom}
              resources: {requests: {cpu: 5m, memory: "${schema.spec.memory}"}}
  - id: service
    template:
      apiVersion: v1
      kind: Service
      metadata: {name: "${schema.metadata.name}"}
      spec:
        selector: ${variables.labels}
        ports: [{name: http, port: 80, targetPort: http}]
  - id: route
    template:
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata: {name: "${schema.metadata.name}"}
      spec:
        rules:
        - host: ${schema.spec.?hostname.orValue(uniqueName + ".apps.example.org")}
          http:
            paths:
            - path: /
              pathType: Prefix
              backend:
                service: {name: "${service.metadata.name}", port: {name: http}}
  - id: nightly
    includeWhen: ["${has(schema.spec.nightly)}"]
    after: [migration]
    optional: [database, cache, secret]
    expose: [messages, logs, run]
    template:
      apiVersion: batch/v1
      kind: CronJob
      metadata: {name: "${schema.metadata.name}-nightly"}
      spec:
        schedule: ${schema.spec.nightly}
        concurrencyPolicy: Forbid
        jobTemplate:
          spec:
            backoffLimit: 0
            activeDeadlineSeconds: 3600
            template:
              spec:
                restartPolicy: Never
                automountServiceAccountToken: false
                containers:
                - name: nightly
                  image: ${schema.spec.image}
                  args: [nightly]
                  env: ${variables.allEnv}
                  envFrom: ${variables.envFrom}
                  resources: {requests: {cpu: 5m, memory: 32Mi}}
