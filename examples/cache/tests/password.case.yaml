# The consumer gets the generated password. Without a server, that is a placeholder.
blueprint: ../blueprint.yaml
instance: ../shop.yaml
expect:
  children:
    credentials:
      data: {password: cGxhY2Vob2xkZXJwbGFjZWhvbGRlcnBsYWNlaG9sZGU=}
    connection:
      data: {password: cGxhY2Vob2xkZXJwbGFjZWhvbGRlcnBsYWNlaG9sZGU=}
  waiting: {}
  status: {secretName: shop-cache}
