- name: deletion-protected-instance
  breaks: 'docs/deletion.md: nothing is deleted if the user deletes a protected instance'
  file: pkg/deletion/protection/obstacles.go
  replace: ', Protected: v1alpha1.IsProtected(p.Instance)}'
  with: '}'
  package: pkg/deletion/protection
  test: TestAProtectedInstanceIsNotDeletedByItselfOrWithItsParent

- name: deletion-absence-deletes-data
  breaks: 'docs/deletion.md: data is deleted only on request'
  file: pkg/deletion/rule.go
  replace: 'case f.Data != v1alpha1.DataNone:'
  with: 'case f.Data != v1alpha1.DataNone && !f.Expired:'
  package: pkg/deletion
  test: TestEachCauseHasItsRowOfTheTable

- name: deletion-reverse-order
  breaks: 'docs/deletion.md: children are deleted in reverse dependency order'
  file: pkg/compose/teardown.go
  replace: 'rows, rows, engine.TeardownWave)'
  with: 'rows, rows, slices.Clone)'
  package: pkg/compose
  test: TestTeardownGoesInReverseAndAwaitsEachWave

- name: deletion-held-instance
  breaks: 'docs/deletion.md: deleting an instance that is held after a restore keeps its data'
  file: pkg/deletion/ending.go
  replace: 'e.Outdated = isHeld || isOfEarlierNamespace'
  with: 'e.Outdated = isHeld && false || isOfEarlierNamespace'
  package: pkg/compose
  test: TestARestoredInstanceNeitherChangesNorDeletesNewerData

# One line guards the next three.
- name: deletion-unsaved-failed-step
  breaks: 'docs/deletion.md: data stays if a last step fails'
  file: pkg/deletion/rule.go
  replace: 'case f.Unsaved && f.isWorthSaving():'
  with: 'case f.Unsaved && f.isWorthSaving() && false:'
  package: pkg/compose
  test: TestAFailedStepKeepsTheDataWithoutAHold

- name: deletion-unsaved-orphan
  breaks: 'docs/deletion.md: an orphan that no last step reads stays'
  file: pkg/deletion/rule.go
  replace: 'case f.Unsaved && f.isWorthSaving():'
  with: 'case f.Unsaved && f.isWorthSaving() && false:'
  package: pkg/compose
  test: TestAnOrphanDoesNotFailALastStepThatIsSwitchedOff

- name: deletion-unsaved-unlisted
  breaks: 'docs/deletion.md: unlisted data that no last step reads stays'
  file: pkg/deletion/rule.go
  replace: 'case f.Unsaved && f.isWorthSaving():'
  with: 'case f.Unsaved && f.isWorthSaving() && false:'
  package: pkg/gc
  test: TestUnlistedDataOnlyGoesWithAnInstanceWhoseUserMeansIt

- name: deletion-namespace-while-saving
  breaks: 'docs/deletion.md: a Namespace waits while a last step saves data in it'
  file: pkg/gc/neighbours.go
  replace: 'if use.saves.Has(place) {'
  with: 'if use.saves.Has(place) && false {'
  package: pkg/gc
  test: TestDataOccupiesANamespaceUntilItsLastStepHasSucceeded

- name: deletion-namespace-of-unsaved
  breaks: 'docs/deletion.md: a Namespace stays around data whose last step has failed'
  file: pkg/compose/remove.go
  replace: 'if r.ending != nil { // the sweep'
  with: 'if r.ending != nil && false { // the sweep'
  package: pkg/compose
  test: TestANamespaceWithoutDataStaysAroundWhatAFailedStepHasLeft

- name: deletion-namespace-of-retained-instance
  breaks: 'docs/deletion.md: a Namespace stays around the data of a nested instance that a policy keeps'
  file: pkg/deletion/family.go
  replace: 'm.Parts...)'
  with: 'm.Parts[:0]...)'
  package: pkg/compose
  test: TestATeardownKeepsTheNamespaceOfARetainedNestedInstancesChildren

- name: deletion-unsaved-default-instance
  breaks: 'docs/deletion.md: a default instance changes nothing that a failed step has left'
  file: pkg/compose/request_otherwriter.go
  replace: 'writer != "" && r.nobodyOrdered()'
  with: 'writer != "" && r.nobodyOrdered() && false'
  package: pkg/compose
  test: TestADefaultInstanceChangesNothingThatAFailedStepHasLeft

- name: deletion-secret-of-orphan
  breaks: 'docs/deletion.md: an orphan with data keeps the Secrets that it reads'
  file: pkg/deletion/rule.go
  replace: 'case f.Needed:'
  with: 'case false:'
  package: pkg/gc
  test: TestTheSecretsOfOrphansGoWithTheLastOfThem

- name: deletion-secret-of-released-data
  breaks: 'docs/deletion.md: released data keeps the Secrets that it reads'
  file: pkg/deletion/needs.go
  replace: 'fate.Release(child, policy)'
  with: '_ = policy'
  package: pkg/compose
  test: TestKeptDataKeepsItsSecretsWhenTheInstanceIsDeleted

- name: deletion-allow-data-loss
  breaks: 'docs/deletion.md: a revision deletes data only if allow-data-loss names it'
  file: pkg/compose/scope.go
  replace: 's.request.Program.AllowDataLoss[row.ID] > max(s.revision, 1)'
  with: 'len(s.request.Program.AllowDataLoss) > 0'
  package: pkg/compose
  test: TestARevisionOnlyDeletesDataThatAllowDataLossHasNamedSinceTheLastOne

- name: deletion-nested-cause
  breaks: 'docs/deletion.md: a nested instance inherits the cause of a change'
  file: pkg/compose/request_nested.go
  replace: 'case v1alpha1.CauseRevisionChanged, v1alpha1.CauseReferenceChanged,'
  with: 'case v1alpha1.CauseReferenceChanged,'
  package: pkg/compose
  test: TestAnUpdateByItsParentDeletesDataOfANestedInstanceOnlyForAUser

- name: deletion-retained-data
  breaks: 'docs/consumers/protect-data.md: data with the policy Retain is not taken back until somebody allows it'
  file: pkg/compose/ownership_takeback.go
  replace: '!a.isReplaced() && !o.isRetainedByUnbinding(a.foreign)'
  with: '!a.isReplaced()'
  package: pkg/compose
  test: TestRetainedDataThatHasOutlivedItsBindingIsOnlyTakenBackOnRequest

- name: deletion-binding-cascade-orphan
  breaks: 'docs/consumers/protect-data.md: all children stay if an APIBinding is deleted with --cascade=orphan'
  file: pkg/gc/bindings.go
  replace: 'seen.cause = v1alpha1.CauseBindingOrphaned'
  with: 'seen.cause = v1alpha1.CauseBindingDeleted'
  package: pkg/gc
  test: TestABindingThatIsDeletedWithCascadeOrphanKeepsItsInstances

- name: deletion-failed-read
  breaks: 'docs/deletion.md: krop deletes nothing if a read fails'
  file: pkg/gc/absence.go
  replace: "holders, known := config.Bindings.Holders(ctx, r.key.Export)\n\t\tconfirmed = known && "
  with: "holders, _ := config.Bindings.Holders(ctx, r.key.Export)\n\t\tconfirmed = "
  package: pkg/gc
  test: TestKcpIsAskedAgainBeforeAnOrphanLosesAnything

- name: deletion-shared-namespace
  breaks: 'docs/deletion.md: a Namespace stays while it contains a child that any instance keeps'
  file: pkg/gc/neighbours.go
  replace: 'case isProtected, row.DeletionPolicy.Keeps(),'
  with: 'case isProtected,'
  package: pkg/gc
  test: TestTheSweepKeepsANamespaceWhileSomethingInItStays

- name: deletion-earlier-namespace
  breaks: 'docs/consumers/protect-data.md: a new namespace of the same name does not get the instances of the earlier one'
  file: pkg/registry/instance/namespace.go
  replace: 'return deletion.SetNamespace(instance, present)'
  with: 'return nil'
  package: pkg/registry/instance
  test: TestAWriteInALaterNamespaceOfTheSameNameNeedsTakeBack

- name: deletion-second-owner
  breaks: 'docs/reference/differences.md: an object with a second owner stays'
  file: pkg/controllers/owners/claimed.go
  replace: 'case len(others) > 0, p.policy'
  with: 'case p.policy'
  package: pkg/controllers/owners
  test: TestAnOwnedObjectOnlyGoesUnchangedAndWithItsLastOwner

- name: deletion-absent-owner
  breaks: '2a70519a: kcp does not collect the objects of an absent instance'
  file: pkg/apiserver/collector.go
  replace: 'strings.HasSuffix(r.UserAgent()'
  with: 'strings.HasPrefix(r.UserAgent()'
  package: pkg/apiserver
  test: TestKcpsCollectorOnlyLearnsOfOwnersThatWereSeenBeingDeleted

- name: deletion-orphaned-child-owned-again
  breaks: 'e661a840: a child is never given back to a binding that has orphaned it'
  file: pkg/compose/composer_bindings.go
  replace: 'return c.consumers.ConfirmOwners(ctx, request.Program.Export, request.Consumer, wanted)'
  with: 'return nil'
  package: pkg/compose
  test: TestABindingThatHasOrphanedAChildDoesNotOwnItAgain

- name: deletion-cached-sign-of-data
  breaks: '8238ca38: a child is read live before a write can drop it, since a finalizer makes it count as data'
  file: pkg/compose/work_firstplan.go
  replace: 'later.Insert(node.ID)'
  with: 'later.Insert()'
  package: pkg/compose
  test: TestALateSignOfDataKeepsAChildThatAWriteDrops

- name: deletion-successors-children
  breaks: '06bb3b3b: a child that a restored instance waits for is no orphan'
  file: pkg/gc/restored.go
  replace: 's.kind == nil || o.parent != nil'
  with: 's.kind == nil || o.parent == nil'
  package: pkg/gc
  test: TestTheChildOfASuccessorIsNoOrphanWhileARestoredInstanceListsIt

- name: deletion-side-effect
  breaks: 'docs/deletion.md: data stays if the user switches off another resource that the child reads'
  file: pkg/deletion/rule.go
  replace: '(f.Data != v1alpha1.DataNone && !f.Policy.Keeps()'
  with: '(f.Cause == v1alpha1.CauseRevisionChanged && f.Data != v1alpha1.DataNone && !f.Policy.Keeps()'
  package: pkg/deletion
  test: TestEachCauseHasItsRowOfTheTable

- name: deletion-wrong-host
  breaks: 'docs/deletion.md: krop deletes nothing if a read comes from the wrong host'
  file: pkg/plane/hostidentity.go
  replace: 'err != nil || uid == h.pinned {'
  with: 'err != nil || uid != "" {'
  package: pkg/plane
  test: TestNoCallReachesAHostWithAnotherIdentity

- name: deletion-statefulset-volumes
  breaks: 'docs/providers/protect-data.md: the volume claims of a deleted StatefulSet become orphans that stay'
  file: pkg/gc/claims.go
  replace: 'Cause: v1alpha1.CauseStatefulSetDeleted'
  with: 'Cause: v1alpha1.CauseInstanceDeleted'
  package: pkg/gc
  test: TestTheVolumesOfAStatefulSetAreOnlyDeletedByName

- name: deletion-lost-data
  breaks: 'docs/consumers/protect-data.md: only the value from its message clears the condition DataRecreated'
  file: pkg/compose/request_conditions.go
  replace: 'DataLoss] == token'
  with: 'DataLoss] != "" && token != ""'
  package: pkg/compose
  test: TestRecreatedDataIsAConditionUntilThatLossIsAcknowledged

- name: deletion-unknown-earlier-plan
  breaks: "docs/deletion.md: an update deletes only the data that it drops itself"
  file: pkg/compose/preflight_causes.go
  replace: "Before: earlier.DemandFor(row)"
  with: "Before: fate.Wanted"
  package: pkg/compose
  test: TestAnUpdateDeletesNoDataIfTheFunctionFailsForTheEarlierSpec

- name: deletion-wait-is-request
  breaks: "docs/deletion.md: waiting is no request"
  file: pkg/engine/fate/intent.go
  replace: "case [2]Demand{Wanted, Dropped}:"
  with: "case [2]Demand{Wanted, Dropped}, [2]Demand{Wanted, Undecided}:"
  package: pkg/engine/fate
  test: TestARequestNeedsTwoDecidedPlans

- name: deletion-sibling-ends-presumption
  breaks: "docs/deletion.md: Retain keeps an undeclared custom resource, whatever its siblings are"
  file: pkg/engine/fate/class.go
  replace: "hasData && knownkinds"
  with: "hasData || knownkinds"
  package: pkg/engine/fate
  test: TestClasses

- name: deletion-members-namespace-is-taken
  breaks: 'docs/reference/bindings.md: krop neither changes nor deletes a Namespace that a member has created again'
  file: pkg/engine/inventory.go
  replace: 'standing := child'
  with: 'standing := child; row.UID = child.standIn.GetUID()'
  package: pkg/compose
  test: TestChildrenReturnIntoAMembersNamespaceWhichKropLeavesAlone

- name: deletion-ending-workspace-is-furnished
  breaks: 'docs/reference/bindings.md: a workspace that is being deleted gets no default instance'
  file: pkg/controllers/defaultinstances/controller.go
  replace: 'if isDeleting {'
  with: 'if isDeleting && err != nil {'
  package: pkg/controllers/defaultinstances
  test: TestAWorkspaceThatIsBeingDeletedGetsNoInstance

- name: deletion-unread-workspace-counts-as-living
  breaks: 'docs/reference/bindings.md: krop creates no Namespace in a workspace that it cannot read'
  file: pkg/compose/delays.go
  replace: 'return forUnreadWorkspace'
  with: 'return nil'
  package: pkg/compose
  test: TestNoNamespaceIsCreatedUntilTheWorkspaceCanBeRead

- name: deletion-unseen-contents
  breaks: 'docs/deletion.md: data whose instance is absent keeps its Namespace'
  file: pkg/gc/contents.go
  replace: 'c.unknown = append(c.unknown, child)'
  with: '_ = child'
  package: pkg/gc
  test: TestDeletingTheOrphanOfANamespaceTakesNoDataThatTheSweepHasNotSeen
