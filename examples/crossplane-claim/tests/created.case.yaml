# With the playground's function: --function patch-and-transform=127.0.0.1:6457
blueprint: imported.yaml
instance: ../orders.yaml
schemas: [kinds.yaml]
statuses:
  databases:
    atProvider: {id: db-1}
expect:
  children:
    databases:
      database:
        spec: {forProvider: {region: north, size: 20}}
  status: {id: db-1}
