package deletion

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAChildThatAnOrphanNeedsStaysWhateverTheCause(t *testing.T) {
	causes := append([]v1alpha1.Cause{
		v1alpha1.CauseInstanceDeleted, v1alpha1.CauseInstanceChanged, v1alpha1.CauseRevisionChanged, v1alpha1.CauseDependencyExcluded,
		v1alpha1.CauseReferenceChanged, v1alpha1.CauseInstanceMoved, v1alpha1.CauseOrphanDeleted, v1alpha1.CauseBindingDeleted,
	}, absences...)
	for _, cause := range causes {
		for _, policy := range []v1alpha1.DeletionPolicy{v1alpha1.DeletionDelete, v1alpha1.DeletionOrphan} {
			if got := Decide(Facts{Cause: cause, Data: v1alpha1.DataNone, Policy: policy, Expired: true, Needed: true}); got != keep(KeptNeeded) {
				t.Errorf("%s with the policy %s: %+v", cause, policy, got)
			}
		}
	}
}

func TestTheRowsSayWhatDataOfARemovedResourceNeeds(t *testing.T) {
	needs := NeedsOf(&engine.Program{})
	secret := v1alpha1.ComposedResource{ID: "login", Target: v1alpha1.TargetHost, APIVersion: "v1", Resource: "secrets", Name: "login"}
	disk := v1alpha1.ComposedResource{ID: "disk", Target: v1alpha1.TargetHost, APIVersion: "v1", Resource: "persistentvolumeclaims", Name: "second"}
	for reads, want := range map[string]int{"login": 2, "login.metadata.name": 2, "logins.metadata.name": 0} {
		first := disk
		first.Name, first.DependsOn = "first", []string{reads}
		if got := needs.Readers(secret, []v1alpha1.ComposedResource{secret, first, disk}); len(got) != want {
			t.Errorf("%d disks that read %s need the Secret, want %d", len(got), reads, want)
		}
	}
}
