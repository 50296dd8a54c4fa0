- name: rollouts-one-sample-of-ready
  breaks: "docs/providers/roll-out-a-change.md: an instance must stay ready before the next step begins"
  file: pkg/engine/rollout/step.go
  replace: "if stability.IsAwaited(next, i.Composition) {"
  with: "if false {"
  package: pkg/engine/rollout
  test: TestAFailureThatShowsLateBreaksOneOfFiveInstances

- name: rollouts-crash-forgets-workload
  breaks: "docs/reference/rollouts.md: the wait for a changed workload survives a restart"
  file: pkg/compose/applier_counter.go
  replace: "composition.WorkloadChanged = ap.inventory.workloadChanged"
  with: "composition.WorkloadChanged = false"
  package: pkg/compose
  test: TestAChangedWorkloadIsRememberedIfItsStatusIsLost
