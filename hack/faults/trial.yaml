- name: trial-empty-list
  breaks: 'docs/admin/check-an-installation.md: an empty list never passes isolation or claim'
  file: internal/check/trial/leaks.go
  replace: 'case !list.has(o.second.instanceName):'
  with: 'case false:'
  package: internal/check/trial
  test: TestAClaimPassesOnlyWithProof

- name: trial-foreign-workspace
  breaks: 'docs/admin/check-an-installation.md: the trial deletes only its own workspaces'
  file: internal/check/trial/cleanup.go
  replace: 'case err == nil && t.owns(found):'
  with: 'case err == nil:'
  package: internal/check/trial
  test: TestTheTrialTouchesOnlyItsOwnWorkspaces

- name: trial-skipped-instance
  breaks: 'docs/admin/check-an-installation.md: the trial fails if an instance outlives its namespace'
  file: internal/check/trial/namespace.go
  replace: 'return instance.checkAbsent(ctx, errInstanceLeft)'
  with: 'return nil'
  package: internal/check/trial
  test: TestADeletedNamespaceHasToTakeInstanceAndChildren
