package absence

import (
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestWhatGoesWhileKropIsDownIsOnlyAbsent(t *testing.T) {
	unbound, homeless := newScene(t, "unseen").bind(), newScene(t, "homeless").bind()
	unbound.applyCrate("data", "", "")
	unbound.applyCrate("none", "", "data: false")
	unbound.applyCrate("safe", protected, "")
	homeless.kubectl(homeless.consumer, "create", "namespace", "team")
	homeless.apply(homeless.consumer, strings.Replace(crate("a", protected, ""), "default", "team", 1))
	before, inTeam := unbound.children().without("data-near"), homeless.children().without("a-near") // kcp deletes these

	whileDown(t, func() {
		unbound.kubectl(unbound.consumer, "delete", "apibinding/crates")
		homeless.kubectl(homeless.consumer, "delete", "namespace/team", "--timeout="+patience.String())
	})
	unbound.awaitOrphans("data BindingAbsent HoldsData", "none BindingAbsent", "safe BindingAbsent Protected")
	homeless.awaitOrphans("a NamespaceAbsent Protected")
	unbound.awaitChildren(before)
	homeless.awaitChildren(inTeam)
	uid := homeless.kubectl(homeless.consumer, "create", "namespace", "team", "-o=jsonpath={.metadata.uid}")
	homeless.kubectl(homeless.consumer, "annotate", "crate/a", "-n=team", v1alpha1.AnnotationTakeBack+"="+uid)
	homeless.awaitOrphans()

	whileDown(t, func() {}, "--orphan-grace-period=1s")
	found := unbound.awaitOrphans("data BindingAbsent HoldsData", "safe BindingAbsent Protected")
	unbound.awaitChildren(before.without("none-*", "data-plain"))
	unbound.kubectl(unbound.provider, "krop", "orphans", "delete", found["safe"].Name, "--dry-run")
	unbound.kubectl(unbound.provider, "krop", "orphans", "delete", found["data"].Name)
	unbound.bind().awaitSynced("safe")
	unbound.awaitOrphans()
	unbound.awaitChildren(before.without("none-*", "data-*"))
}

func TestLongTheGracePeriodOfAProviderBeginsWhenItHasLeft(t *testing.T) {
	s := newScene(t, "left").bind()
	s.applyCrate("none", "", "data: false")
	s.applyCrate("safe", protected, "")
	before := s.children()
	whileDown(t, func() { s.kubectl(s.provider, "delete", "clusterrolebinding", "krop-publisher", "krop-child-kinds") })
	s.kubectl(s.provider, "wait", "rgd/crates", "--for=condition=Published=False", "--timeout="+patience.String())
	time.Sleep(time.Second) // times are stored in seconds
	left := time.Now().Truncate(time.Second)
	s.kubectl(s.provider, "delete", "apibinding", v1alpha1.GroupVersion.Group)
	found := s.awaitOrphans("crates ProviderAbsent NotEmpty", "none ProviderAbsent", "safe ProviderAbsent Protected")
	if end := found["none"].Spec.DeleteAfter; end.Sub(left) < 24*time.Hour {
		t.Errorf("the provider has left at %s, and the grace period ends at %s", left, end)
	}
	s.awaitChildren(before)
	must(t, bed.PrepareProvider(t.Context(), s.provider))
	s.awaitOrphans()
	s.awaitSynced("none", "safe")

	whileDown(t, func() {
		s.kubectl(s.provider, "delete", "clusterrolebinding/krop-publisher", "clusterrolebinding/krop-child-kinds", "apibinding/"+v1alpha1.GroupVersion.Group)
	}, "--provider-grace-period=1s")
	s.awaitChildren(before.without("none-*"))
	found = s.awaitOrphans("crates ProviderAbsent NotEmpty", "safe ProviderAbsent Protected")
	s.kubectl(testbed.Admin, "delete", "orphan", found["safe"].Name, s.inHome(), "--timeout="+patience.String())
	s.awaitOrphans()
	s.awaitChildren(before.without("none-*", "safe-disk", "safe-plain")) // krop can't reach the others
}

func TestLongADeletedBindingOnlyTakesAlongWhatNobodyKeeps(t *testing.T) {
	t.Parallel()
	s := newScene(t, "unbound").bind()
	orphaned, retained := v1alpha1.AnnotationDataPolicy+": Orphan", v1alpha1.AnnotationDataPolicy+": Retain"
	s.applyCrate("gone", "", "")
	s.applyCrate("safe", "", "")
	s.applyCrate("left", orphaned, "")
	s.applyCrate("kept", retained, "")
	before := s.children()
	s.apply(s.consumer, crate("safe", protected, ""))
	s.kubectl(s.consumer, "delete", "apibinding/crates")
	s.awaitChildren(before.without("gone-*", "left-[fdp]*", "kept-[fdp]*")) // released ones have no labels
	s.awaitOrphans("safe BindingDeleted Protected")

	s.bind().awaitSynced("safe")
	s.applyCrate("left", orphaned, "")
	before["left-plain"] = s.children()["left-plain"]
	s.awaitChildren(before.without("gone-*", "kept-[fdp]*"))
	_, err := bed.Kubectl(s.consumer).Apply(t.Context(), crate("kept", retained, ""))
	if err == nil || !strings.Contains(err.Error(), "retained when its instance was deleted with the APIBinding") {
		t.Errorf("the next instance is answered with %v, want that the data in its workspace is retained", err)
	}
}

func TestLongABindingThatIsDeletedWithCascadeOrphanKeepsEverything(t *testing.T) {
	t.Parallel()
	s := newScene(t, "cascade").bind()
	s.applyCrate("a", "", "")
	before := s.children()
	s.kubectl(s.consumer, "delete", "apibinding/crates", "--cascade=orphan")
	s.awaitOrphans("a BindingOrphaned HoldsData")
	s.bind().awaitSynced("a")
	s.awaitOrphans()
	s.awaitChildren(before)

	s.kubectl(s.consumer, "delete", "apibinding/crates")
	s.awaitChildren(uids{})
}
