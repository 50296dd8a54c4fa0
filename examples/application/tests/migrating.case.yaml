# No new image runs before its migration has succeeded.
blueprint: ../blueprint.yaml
instance: ../shop.yaml
statuses:
  migration: {active: 1}
expect:
  waiting:
    deployment: migration.status.succeeded
  status: {state: IN_PROGRESS}
