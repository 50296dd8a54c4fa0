# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: stores
spec:
  schema:
    group: services.example.org
    apiVersion: v1alpha1
    kind: Store
    description: A Valkey server with a volume. Its address and a generated password arrive in a Secret.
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
  - id: repository
    # A release that is retained needs its repository.
    holdsData: true
    template:
      apiVersion: source.toolkit.fluxcd.io/v1
      kind: HelmRepository
      metadata:
        name: ${uniqueName}
        annotations:
          # A new value makes Flux read the index at once.
          reconcile.fluxcd.io/requestedAt: &version 1.0.0
      spec: {url: "https://charts.example.org", interval: 1h}
  - id: credentials
    generate:
      password: {length: 32, renewOn: "${schema.spec.rotation}"}
    template:
      apiVersion: v1
      kind: Secret
      metadata:
        name: ${uniqueName}-values
        # Flux upgrades the release when this Secret changes.
        labels: {reconcile.fluxcd.io/watch: Enabled}
  - id: release
    expose: [logs]
    template:
      apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      metadata:
        name: ${uniqueName}
      spec:
        releaseName: ${uniqueName}
        interval: 10m
        install: {strategy: {name: RetryOnFailure, retryInterval: 1m}}
        upgrade: {strategy: {name: RetryOnFailure, retryInterval: 1m}}
        chart:
          spec:
            chart: store
            version: *version
            sourceRef: {kind: HelmRepository, name: "${repository.metadata.name}"}
        values:
          memory: ${schema.spec.memory}
        valuesFrom:
        - {kind: Secret, name: "${credentials.metadata.name}", valuesKey: password, targetPath: password}
  - id: connection
    target: consumer
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-store"}
      stringData:
        url: redis://default:${string(credentials.data.password)}@${release.spec.releaseName}.${release.metadata.namespace}.svc:6379
