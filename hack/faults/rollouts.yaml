- name: rollouts-one-sample-of-ready
  breaks: "docs/providers/roll-out-a-change.md: an instance must stay ready before the next step begins"
  file: pkg/engine/rollout/step.go
  replace: "if IsStabilityAwaited(next, i.Composition) {"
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

- name: rollouts-skipped-instances-vouch
  breaks: "docs/reference/rollouts.md: skipped instances get an untried revision in steps"
  file: pkg/engine/rollout/rollout.go
  replace: "return !status.Untried"
  with: "return true"
  package: pkg/engine/rollout
  test: TestInAllHistoriesABadRevisionStaysInItsFirstStepAndAGoodOneFinishes

- name: rollouts-refusal-is-ready
  breaks: "docs/reference/rollouts.md: a refused spec stops a rollout"
  file: pkg/engine/rollout/stability.go
  replace: "next.Refused = seen.Refused"
  with: "_ = seen.Refused"
  package: pkg/engine/rollout
  test: TestARefusedSpecStopsARolloutUntilARevisionEndsTheRefusal

- name: rollouts-all-restart-at-once
  breaks: "docs/reference/rollouts.md: the default steps restart a quarter at a time"
  file: pkg/engine/rollout/pace.go
  replace: "room--"
  with: "room++"
  package: pkg/engine/rollout
  test: TestDefaultStepsRestartAQuarterAtATime

- name: rollouts-withheld-children-vouch
  breaks: "docs/reference/rollouts.md: an instance with withheld children vouches for no revision"
  file: pkg/engine/rollout/untried.go
  replace: "if lacksChildren(i.Composition) || lacksPods(next, i) {"
  with: "if lacksPods(next, i) {"
  package: pkg/engine/rollout
  test: TestAnInstanceWithWithheldChildrenVouchesForNoRevision
