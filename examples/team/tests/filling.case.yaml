# A Team is not ready until its workspace's Baseline has left the receipt.
blueprint: ../teams.yaml
instance: ../shop.yaml
schemas: [kinds.yaml]
objects:
  space: {spec: {cluster: c1, URL: "https://kcp.example.org/clusters/c1"}}
expect:
  children:
    settings:
      metadata: {name: team-c1}
      data: {members: consumer, databases: "2"}
  status: {state: IN_PROGRESS}
