blueprint: ../blueprint.yaml
instance: ../invalid.yaml
expect:
  error: "spec.owner: Required value"
