# migrated.snap has the expected children and status.
blueprint: ../blueprint.yaml
instance: ../shop.yaml
statuses:
  migration: {succeeded: 1}
  deployment: {availableReplicas: 2}
