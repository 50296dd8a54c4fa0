# shop.snap has the expected children and status.
blueprint: ../blueprint.yaml
instance: ../shop.yaml
