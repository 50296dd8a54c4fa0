- name: migration-running-agent
  breaks: 'docs/migrate/move-from-api-syncagent.md: the command refuses to go on while the agent puts a finalizer back'
  file: internal/migrate/syncagentfinalizers.go
  replace: 'hasAgentFinalizer); i >= 0'
  with: 'hasAgentFinalizer); i >= len(objects)'
  package: internal/migrate
  test: TestNothingIsReleasedWhileTheAgentPutsItsFinalizerBack
- name: migration-early-deletion
  breaks: 'docs/migrate/move-from-api-syncagent.md: the way back asks for a deletion only if the object will stay'
  file: internal/migrate/syncagentundo.go
  replace: '.Policy != v1alpha1.DeletionOrphan'
  with: '.Policy == ""'
  package: internal/migrate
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
  file: pkg/engine/knownkinds/references.go
  replace: ' && r.text(r.NameKey) == other.text(other.NameKey)'
  with: ''
  package: pkg/engine/kro
  test: TestARunningChildKeepsANamespaceUntilItsReferenceChanges
- name: migration-namespace-beside-secret-name
  breaks: 'docs/reference/fields-from-a-kind.md: a namespace beside the name of a Kubernetes object is rewritten'
  file: pkg/engine/knownkinds/references.go
  replace: ' || slices.ContainsFunc(keys.UnsortedList(), namesObject)'
  with: ''
  package: pkg/engine/kro
  test: TestANamespaceBesideTheNameOfAnObjectIsTheConsumersOwn
- name: migration-other-secret-name
  breaks: 'docs/reference/fields-from-a-kind.md: a child keeps a namespace only until the consumer writes another name beside it'
  file: pkg/engine/knownkinds/references.go
  replace: ' && !r.namesMoreThan(other)'
  with: ''
  package: pkg/engine/kro
  test: TestAChildOfAnEarlierReleaseKeepsTheNamespaceBesideAName
- name: migration-target-namespace
  breaks: 'docs/migrate/from-api-syncagent.md: import leaves out the fields about namespaces'
  file: internal/migrate/crdimport/namespaces.go
  replace: 'n.offer.hidden = append(n.offer.hidden, field.At.String())'
  with: ''
  package: internal/cli
  test: TestImportLeavesOutFieldsAboutNamespaces
- name: migration-unknown-related-field
  breaks: 'docs/migrate/from-api-syncagent.md: an unknown field of a related Secret is an error'
  file: internal/migrate/crdimport/related.go
  replace: 'case len(unknown) > 0:'
  with: 'case len(unknown) > 9:'
  package: internal/cli
  test: TestImportFailsIfItCannotTellWhetherASecretIsCopied
- name: migration-reserved-role
  breaks: 'docs/reference/isolation.md: a role that an earlier release has reserved stays with its consumer'
  file: pkg/compose/reservation/names.go
  replace: ' || rule.KeyedByField'
  with: ''
  package: pkg/compose/reservation
  test: TestARowKeepsTheKeysOfNamesThatWereReservedWithoutIt
