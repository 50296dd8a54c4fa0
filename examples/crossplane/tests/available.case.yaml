# With the playground's functions: --function go-templating=127.0.0.1:6456,patch-and-transform=127.0.0.1:6457
blueprint: imported.yaml
instance: ../blog.yaml
statuses:
  deployments[server]:
    availableReplicas: 2
    conditions: [{type: Available, status: "True"}]
expect:
  children:
    deployments:
      server:
        spec: {replicas: 2}
  status: {state: ACTIVE, available: 2}
