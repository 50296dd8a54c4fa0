package integration

import (
	"testing"

	"github.com/fluxcd/pkg/ssa"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/integration/internal/helm"
)

func TestGitOpsAnInstanceWaitsForTheNamespaceOfAnother(t *testing.T) {
	t.Parallel()
	gitopsAnInstanceWaitsForTheNamespaceOfAnother(t, newGitopsScene(t, gitopsConsumer, "order"))
}

func gitopsAnInstanceWaitsForTheNamespaceOfAnother(t *testing.T, s gitopsScene) {
	commit := s.instance("Net", "one", "into: order-team") + s.instance("Team", "order-team", "")
	s.fails(s.fluxApply(commit), v1alpha1.AnnotationWaitForOthers)
	s.fluxSyncs(waitingForOthers(commit))
	s = s.workspace() // a cluster gets no copy from another namespace
	s.space = "order-team"
	s.hasRange("one", "a")
}

func TestGitOpsOneCommitCorrectsAnObjectAndAddsItsReader(t *testing.T) {
	t.Parallel()
	gitopsOneCommitCorrectsAnObjectAndAddsItsReader(t, newGitopsScene(t, gitopsConsumer, "stale"))
}

func gitopsOneCommitCorrectsAnObjectAndAddsItsReader(t *testing.T, s gitopsScene) {
	s.fluxSyncs(s.instance("Net", "one", "range: text"))
	app := s.instance("App", "web", "net: one")
	_, err := bed.Kubectl(s.user).Apply(t.Context(), app)
	s.fails(err, v1alpha1.AnnotationWaitForOthers)
	commit := s.instance("Net", "one", `range: "1"`) + app
	s.fails(s.fluxApply(commit), v1alpha1.AnnotationWaitForOthers)
	s.fluxSyncs(waitingForOthers(commit))
	s.hasRange("web", "1")
}

func TestGitOpsARenamedInstanceWaitsForTheNameOfItsChild(t *testing.T) {
	t.Parallel()
	gitopsARenamedInstanceWaitsForTheNameOfItsChild(t, newGitopsScene(t, gitopsConsumer, "renamed"))
}

func gitopsARenamedInstanceWaitsForTheNameOfItsChild(t *testing.T, s gitopsScene) {
	named := func(name string) string { return s.instance("Net", name, "map: shared, range: "+name) }
	must(t, s.helm.Install(t.Context(), helm.ChartOf(named("old"))))
	s.fails(s.helm.Upgrade(t.Context(), helm.ChartOf(named("new"))), v1alpha1.AnnotationWaitForOthers)
	must(t, s.helm.Upgrade(t.Context(), helm.ChartOf(waitingForOthers(named("new")))))
	s.hasRange("shared", "new")

	before := s.read(s.configMap("shared")).GetResourceVersion()
	must(t, s.fluxApply(waitingForOthers(named("newer")+named("dropped"))))
	s.argoSays(named("newer"), "Progressing", "a child of another instance")
	must(t, s.fluxDelete(named("dropped")))
	s.awaitsEnd(named("dropped"))
	must(t, fieldIs(s.read(s.configMap("shared")), before, "metadata", "resourceVersion"))
	must(t, s.fluxDelete(named("new")))
	must(t, s.fluxWait(named("newer"), 2*eventTimeout))
	s.hasRange("shared", "newer")
}

func TestGitOpsForceDeletesNoDataForANameThatIsTaken(t *testing.T) {
	t.Parallel()
	gitopsForceDeletesNoDataForANameThatIsTaken(t, newGitopsScene(t, gitopsConsumer, "force"))
}

func gitopsForceDeletesNoDataForANameThatIsTaken(t *testing.T, s gitopsScene) {
	s.workspace().fluxSyncs(s.configMap("taken"))
	s.fluxSyncs(s.instance("Net", "one", ""))
	data, colliding := s.read(s.configMap("one")).GetUID(), s.instance("Net", "one", "map: taken")
	force := ssa.DefaultApplyOptions()
	force.Force = true
	_, err := s.flux.ApplyAllStaged(t.Context(), s.objects(colliding), force)
	s.fails(err, "already exists")
	waiting := s.objects(waitingForOthers(colliding))
	_, err = s.flux.ApplyAllStaged(t.Context(), waiting, force)
	s.fails(err, "this change deletes data")
	v1alpha1.Annotate(waiting[0], v1alpha1.AnnotationAllowDataLoss, consentIn(t, err.Error()))
	_, err = s.flux.ApplyAllStaged(t.Context(), waiting, force)
	must(t, err)
	s.argoSays(colliding, "Progressing", "already exists")
	s.fluxSyncs(s.instance("Net", "one", ""))
	must(t, fieldIs(s.read(s.configMap("one")), string(data), "metadata", "uid"))
}

func TestGitOpsASetIsDeletedInAnyOrder(t *testing.T) {
	t.Parallel()
	gitopsASetIsDeletedInAnyOrder(t, newGitopsScene(t, gitopsConsumer, "sets"))
}

func gitopsASetIsDeletedInAnyOrder(t *testing.T, s gitopsScene) {
	set := waitingForOthers(s.instance("Net", "one", `range: "1"`) + s.instance("App", "app", "net: one") + s.instance("Site", "site", "net: one"))
	must(t, s.helm.Install(t.Context(), helm.ChartOf(set)))
	must(t, s.helm.Uninstall())
	s.awaitsEnd(set)
	s.fluxSyncs(set)
	must(t, s.fluxDelete(set))
	s.awaitsEnd(set)
}

func TestGitOpsADroppedInstanceKeepsItsChildrenWhileItIsUsed(t *testing.T) {
	t.Parallel()
	gitopsADroppedInstanceKeepsItsChildrenWhileItIsUsed(t, newGitopsScene(t, gitopsConsumer, "dropped"))
}

func gitopsADroppedInstanceKeepsItsChildrenWhileItIsUsed(t *testing.T, s gitopsScene) {
	used, other, app := s.instance("Net", "one", `range: "1"`), s.instance("Net", "two", ""), s.instance("App", "web", "net: one")
	must(t, s.helm.Install(t.Context(), helm.ChartOf(used+other)))
	s.fluxSyncs(app)
	s.fails(s.fluxDelete(used), v1alpha1.AnnotationWaitForOthers)
	s.kubectl("annotate", "-n", s.space, "net/one", v1alpha1.AnnotationWaitForOthers+"=true", v1alpha1.AnnotationProtected+"=true")
	s.fails(s.fluxDelete(used), "protects it")
	s.kubectl("annotate", "-n", s.space, "net/one", v1alpha1.AnnotationProtected+"-")

	must(t, s.helm.Upgrade(t.Context(), helm.ChartOf(other)))
	s.argoSays(used, "Progressing", "App dropped/web uses it")
	s.fails(s.flux.Client().Create(t.Context(), s.objects(used)[0]), "object is being deleted: ")
	s.hasRange("one", "1")
	must(t, s.fluxDelete(app))
	s.awaitsEnd(s.configMap("one") + used)
}
