# running.snap has the expected children, their host and the status.
blueprint: ../blueprint.yaml
instance: ../orders.yaml
statuses:
  server: {readyReplicas: 1}
