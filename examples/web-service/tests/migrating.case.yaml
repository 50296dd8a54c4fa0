# The Deployment waits for the migration, which has the addresses of the database and the cache.
blueprint: ../webservices.yaml
instance:
  apiVersion: platform.example.org/v1alpha1
  kind: WebService
  metadata: {name: shop}
  spec: {image: "example.org/shop:1", database: {enabled: true}, cache: {enabled: true}}
schemas: [../databases.yaml, ../caches.yaml, ../../postgres/tests/kinds.yaml]
statuses:
  database: {state: ACTIVE, hostSecret: shop-db-app}
  cache: {state: ACTIVE, host: shop-cache, hostSecret: shop-cache}
expect:
  children:
    migration:
      spec:
        template:
          spec:
            containers:
            - args: [migrate]
              env:
              - {name: DATABASE_URL, valueFrom: {secretKeyRef: {name: shop-db-app, key: uri}}}
              - {name: CACHE_HOST, value: shop-cache}
              - {name: CACHE_PASSWORD, valueFrom: {secretKeyRef: {name: shop-cache, key: password}}}
  status: {state: IN_PROGRESS}
