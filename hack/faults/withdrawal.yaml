- name: withdrawal-cancelled-but-removed
  breaks: 'docs/providers/withdraw-an-api.md: after a cancelled deletion, the blueprint and its instances stay'
  file: pkg/registry/blueprint/cancel.go
  replace: 'old.GetGeneration()+1'
  with: 'old.GetGeneration()'
  package: pkg/registry/blueprint
  test: TestAReplicaThatMissesTheCancellationRemovesNothing
