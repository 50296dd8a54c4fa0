- name: migration-running-agent
  breaks: 'docs/migrate/move-from-api-syncagent.md: the command refuses to go on while the agent puts a finalizer back'
  file: internal/commands/migrate/syncagentfinalizers.go
  replace: 'hasAgentFinalizer); i >= 0'
  with: 'hasAgentFinalizer); i >= len(objects)'
  package: internal/commands/migrate
  test: TestNothingIsReleasedWhileTheAgentPutsItsFinalizerBack
- name: migration-early-deletion
  breaks: 'docs/migrate/move-from-api-syncagent.md: the way back asks for a deletion only if the object will stay'
  file: internal/commands/migrate/syncagentundo.go
  replace: '.Policy != v1alpha1.DeletionOrphan'
  with: '.Policy == ""'
  package: internal/commands/migrate
  test: TestAReleasedObjectIsOutOfTheAgentsReachUntilItIsGivenBack
- name: migration-absent-source
  breaks: 'docs/kinds/resourcegraphdefinition.md: while an optional object is absent, the children that read it stay'
  file: pkg/engine/kro/evaluation.go
  replace: 'if s.ignored {'
  with: 'if s.isLeftOut() {'
  package: pkg/engine/kro
  test: TestACopyStaysWhileItsOptionalSourceIsAbsent
- name: migration-others-namespace
  breaks: 'docs/reference/fields-from-a-kind.md: a child keeps a reference only until its namespace or its name changes'
  file: internal/api/knownkinds/references.go
  replace: ' && r.text(r.NameKey) == other.text(other.NameKey)'
  with: ''
  package: pkg/engine/kro
  test: TestARunningChildKeepsANamespaceUntilItsReferenceChanges
