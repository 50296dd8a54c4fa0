# yaml-language-server: $schema=../../schemas/blueprint.json
# An API for web applications. Each runs on the host, and its database is migrated before a new image is rolled out.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: applications
spec:
  schema:
    group: apps.example.org
    apiVersion: v1alpha1
    kind: Application
    description: A web application whose database is migrated before each new image runs.
    spec:
      image: string | required=true description="Serves on port 8080, and migrates the database if its argument is migrate"
      databaseURL: string | required=true immutable=true
      # The autoscaler can't be dry-run while it waits for the migration, so the schema rules out a minimum above the maximum.
      minReplicas: integer | default=2 minimum=1 maximum=5
      maxReplicas: integer | default=10 minimum=5 maximum=10
      keepMigrationSeconds: integer | default=60 minimum=0 description="How long the Job of a finished migration stays"
    status:
      availableReplicas: ${deployment.status.availableReplicas}
      url: http://${service.metadata.name}.${service.metadata.namespace}.svc
    additionalPrinterColumns:
    - {name: Image, type: string, jsonPath: .spec.image}
    - {name: Available, type: integer, jsonPath: .status.availableReplicas}
    - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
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
  - id: secret
    target: host
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-app"}
      stringData:
        DATABASE_URL: ${schema.spec.databaseURL}

  # Kubernetes deletes the finished Job. With RunOnce, krop only creates it again when its template changes.
  - id: migration
    target: host
    updatePolicy: RunOnce
    expose: [logs]
    template:
      apiVersion: batch/v1
      kind: Job
      metadata: {name: "${schema.metadata.name}-migration"}
      spec:
        ttlSecondsAfterFinished: ${schema.spec.keepMigrationSeconds}
        template:
          spec:
            restartPolicy: Never
            automountServiceAccountToken: false
            containers:
            - name: migrate
              image: ${schema.spec.image}
              args: [migrate]
              envFrom:
              - secretRef: {name: "${secret.metadata.name}"}
              resources:
                requests: {cpu: 100m, memory: 128Mi}
    readyWhen:
    - ${migration.status.succeeded > 0}

  - id: deployment
    target: host
    externalFields: [spec.replicas] # the autoscaler changes it
    expose: [logs]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: "${schema.metadata.name}-app"}
      spec:
        replicas: ${schema.spec.minReplicas}
        selector:
          matchLabels: {app: "${schema.metadata.name}"}
        template:
          metadata:
            labels: {app: "${schema.metadata.name}"}
          spec:
            automountServiceAccountToken: false
            containers:
            - name: app
              # Reading the image from the migration makes the Deployment wait for it.
              image: ${migration.spec.template.spec.containers[0].image}
              ports:
              - {name: http, containerPort: 8080}
              # Without a probe, an image that fails at its start is ready for a moment, and replaces the pods that work.
              readinessProbe: {tcpSocket: {port: http}, periodSeconds: 5, timeoutSeconds: 5}
              envFrom:
              - secretRef: {name: "${secret.metadata.name}"}
              resources:
                requests: {cpu: "0.1", memory: 128Mi}

  - id: service
    target: host
    template:
      apiVersion: v1
      kind: Service
      metadata: {name: "${schema.metadata.name}-app"}
      spec:
        selector: {app: "${schema.metadata.name}"}
        ports:
        - {name: http, port: 80, targetPort: http}

  - id: autoscaler
    target: host
    template:
      apiVersion: autoscaling/v2
      kind: HorizontalPodAutoscaler
      metadata: {name: "${schema.metadata.name}-app"}
      spec:
        scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: "${deployment.metadata.name}"}
        minReplicas: ${schema.spec.minReplicas}
        maxReplicas: ${schema.spec.maxReplicas}
        metrics:
        - type: Resource
          resource:
            name: cpu
            target: {type: Utilization, averageUtilization: 70}
