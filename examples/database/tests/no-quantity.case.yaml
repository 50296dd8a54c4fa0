blueprint: ../provider
instance: ../refused/expression-fails.yaml
expect:
  error: quantity(schema.spec.storage)
