blueprint: ../blueprint-v2.yaml
earlierBlueprint: ../blueprint.yaml
instance: ../shop.yaml
expect:
  children:
    contact:
      data: {email: help@example.org}
    members: []
