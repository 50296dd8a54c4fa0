# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: sites
spec:
  schema:
    group: services.example.org
    apiVersion: v1alpha1
    kind: Site
    description: A web app with a host name of its own.
    spec:
      image: string | required=true description="An image that serves HTTP on port 80."
      subdomain: string | pattern="^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$" description="The name below apps.example.org. Without it, the site gets a unique one."
    status:
      url: ${address.data.url}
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
  - id: server
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: "${schema.metadata.name}-site"}
      spec:
        selector:
          matchLabels: {site: "${schema.metadata.name}"}
        template:
          metadata:
            labels: {site: "${schema.metadata.name}"}
          spec:
            automountServiceAccountToken: false
            containers:
            - name: web
              image: ${schema.spec.image}
              readinessProbe: {httpGet: {path: /, port: 80}}
              resources: {requests: {cpu: 50m, memory: 64Mi}}
  - id: service
    template:
      apiVersion: v1
      kind: Service
      metadata: {name: "${schema.metadata.name}-site"}
      spec:
        selector: {site: "${schema.metadata.name}"}
        ports: [{port: 80}]
  - id: ingress
    template:
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata: {name: "${schema.metadata.name}-site"}
      spec:
        rules:
        # A host name leaves the namespace. krop reserves it for the first consumer.
        - host: ${schema.spec.?subdomain.orValue(uniqueName)}.apps.example.org
          http:
            paths:
            - path: /
              pathType: Prefix
              backend:
                service: {name: "${service.metadata.name}", port: {number: 80}}
  - id: address
    target: consumer
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-site"}
      data:
        url: http://${ingress.spec.rules[0].host}
