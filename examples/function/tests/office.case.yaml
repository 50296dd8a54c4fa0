# Start the function, and add --function subnets=127.0.0.1:9443.
blueprint: ../blueprint.yaml
instance: ../office.yaml
expect:
  children:
    subnets:
      staff:
        data: {range: 10.0.0.128/25}
    routes:
      data: {ranges: "10.0.0.0/28,10.0.0.128/25"}
  status: {allocated: 2}
