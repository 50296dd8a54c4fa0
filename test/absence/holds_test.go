package absence

import (
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func (s scene) awaitHeld(name string) (token string) {
	s.Helper()
	s.kubectl(s.consumer, "wait", "crate", name, "--for=condition=Stalled", "--timeout="+patience.String())
	return s.kubectl(s.consumer, "get", "crate", name, "-o=jsonpath={.status.composition.hold}")
}

func TestLongARestoreHoldsInstancesThatAreOlderThanTheirChildren(t *testing.T) {
	s, retained := newScene(t, "held").bind(), v1alpha1.AnnotationDataPolicy+": Retain"
	changed := []string{"applied", "confirmed", "deleted", "released"}
	for _, name := range append(slices.Clone(changed), "same") {
		s.applyCrate(name, "", "")
	}
	var restore func()
	whileDown(t, func() { restore = backUp(t, "krop") })
	for _, name := range changed {
		s.applyCrate(name, retained, "")
	}
	s.kubectl(s.consumer, "delete", "crate/released")
	before := s.children()

	whileDown(t, func() {
		restore()
		report, err := bed.Check(t.Context())
		must(t, err)
		held := slices.DeleteFunc(report.Differences, func(d check.Difference) bool { return d.Problem != check.Held || !strings.Contains(d.Plane, s.cluster) })
		if len(held) != len(changed) {
			t.Errorf("krop check lists %v, want %v", held, changed)
		}
	})
	for _, name := range changed {
		s.awaitHeld(name)
	}

	// A rollout goes on without them.
	s.apply(s.provider, strings.Replace(crateBlueprint, `-disk"}`, `-disk", labels: {edited: "yes"}}`, 1))
	s.kubectl(s.provider, "wait", "rgd/crates", "--for=condition=RolledOut", "--timeout="+patience.String())
	s.awaitChildren(before)

	s.applyCrate("applied", retained, "")
	s.kubectl(s.consumer, "annotate", "crate/confirmed", v1alpha1.AnnotationConfirmRestore+"="+s.awaitHeld("confirmed"))
	s.awaitSynced("confirmed")
	s.kubectl(s.consumer, "wait", "crate/applied", "crate/confirmed", "--for=jsonpath={.status.composition.graphRevision}=2", "--timeout="+patience.String())
	s.kubectl(s.consumer, "delete", "crate/deleted", "crate/released")
	s.awaitOrphans("deleted-near InstanceAbsent InConsumerWorkspace", "deleted-far InstanceAbsent HoldsData", "deleted-disk InstanceAbsent HoldsData")
	s.awaitChildren(before.without("deleted-plain"))
	s.kubectl(s.consumer, "get", "configmap/released-near")
}

func TestLongTheChildrenOfASuccessorAreNoOrphansWhileTheRestoredInstanceIsHeld(t *testing.T) {
	s := newScene(t, "succeeded").bind()
	s.applyCrate("a", "", "")
	var restore func()
	whileDown(t, func() { restore = backUp(t, "krop") })
	s.kubectl(s.consumer, "delete", "crate/a")
	s.applyCrate("a", protected, "")
	s.applyCrate("new", "", "data: false")
	before := s.children()

	whileDown(t, restore)
	s.awaitHeld("a")
	s.awaitOrphans("new-plain InstanceAbsent") // so the sweep has run
	s.awaitChildren(before)

	s.kubectl(s.consumer, "delete", "crate/a")
	s.awaitOrphans("new-plain InstanceAbsent", "a-near InstanceAbsent InConsumerWorkspace", "a-far InstanceAbsent Protected",
		"a-disk InstanceAbsent Protected", "a-plain InstanceAbsent Protected")
	s.awaitChildren(before)
}

func TestLongAHoldEndsWhenTheProviderRepeatsAnEdit(t *testing.T) {
	s, edited := newScene(t, "reedited").bind(), strings.Replace(crateBlueprint, `-disk"}`, `-disk", labels: {edited: "yes"}}`, 1)
	s.applyCrate("a", "", "")
	var restore func()
	whileDown(t, func() { restore = backUp(t, "krop") })
	s.apply(s.provider, edited)
	s.kubectl(s.consumer, "wait", "crate/a", "--for=jsonpath={.status.composition.graphRevision}=2", "--timeout="+patience.String())
	whileDown(t, restore)
	s.awaitHeld("a")
	s.apply(s.provider, edited)
	s.awaitSynced("a")
}

func TestLongANamespaceOfTheSameNameDoesNotGetTheInstances(t *testing.T) {
	s := newScene(t, "renewed").bind()
	inTeam := func(name, annotations, spec string) string {
		return strings.Replace(crate(name, annotations, spec), "default", "team", 1)
	}
	s.kubectl(s.consumer, "create", "namespace", "team")
	s.apply(s.consumer, inTeam("a", "", ""))
	s.apply(s.consumer, inTeam("b", "", ""))
	before, uid := s.children().without("*-near"), ""
	whileDown(t, func() {
		s.kubectl(s.consumer, "delete", "namespace/team", "--timeout="+patience.String())
		uid = s.kubectl(s.consumer, "create", "namespace", "team", "-o=jsonpath={.metadata.uid}")
	}, "--orphan-grace-period=1s")
	if found := s.awaitOrphans("a NamespaceReplaced OtherNamespace", "b NamespaceReplaced OtherNamespace"); found["a"].Spec.DeleteAfter != nil {
		t.Errorf("it expires: %+v", found["a"].Spec)
	}
	s.awaitChildren(before)

	s.kubectl(s.consumer, "delete", "crate/b", "-n=team")
	for _, name := range []string{"a", "b"} {
		_, err := bed.Kubectl(s.consumer).Apply(t.Context(), inTeam(name, "", "extra: [more]"))
		if err == nil || !strings.Contains(err.Error(), v1alpha1.AnnotationTakeBack+"="+uid) {
			t.Errorf("the new team applies %s: %v", name, err)
		}
	}
	s.kubectl(s.consumer, "annotate", "crate/a", "-n=team", v1alpha1.AnnotationTakeBack+"="+uid)
	s.kubectl(s.consumer, "wait", "crate/a", "-n=team", "--for=condition=DataRecreated", "--timeout="+patience.String())
	s.awaitOrphans("b-far InstanceAbsent HoldsData", "b-disk InstanceAbsent HoldsData")
}
