package fate

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestARequestNeedsTwoDecidedPlans(t *testing.T) {
	demands := []Demand{Wanted, Undecided, Dropped}
	for _, before := range demands {
		for _, after := range demands {
			row := v1alpha1.ComposedResource{}
			AfterUpdate(&row, Update{By: v1alpha1.CauseInstanceChanged, Before: before, After: after})
			if isRequest := before == Wanted && after == Dropped; (row.Cause == v1alpha1.CauseInstanceChanged) != isRequest {
				t.Errorf("from %s to %s, the cause is %q", before, after, row.Cause)
			}
		}
	}
}

func TestAPostponedRequestEndsIfAnUpdateMayHaveTakenItBack(t *testing.T) {
	for after, stays := range map[Demand]bool{Dropped: true, Undecided: false} {
		for _, before := range []Demand{Undecided, Dropped} {
			paused := v1alpha1.ComposedResource{Cause: v1alpha1.CauseInstanceChanged}
			checked := paused
			AfterUpdate(&checked, Update{By: v1alpha1.CauseInstanceChanged, Before: before, After: after})
			Postpone(&paused, checked)
			if (paused.Cause == v1alpha1.CauseInstanceChanged) != stays {
				t.Errorf("from %s to %s, the cause is %q", before, after, paused.Cause)
			}
		}
	}
}

func TestNoRequestReachesANestedInstanceThatAPolicyKeeps(t *testing.T) {
	for policy, want := range map[v1alpha1.DeletionPolicy]v1alpha1.Cause{"Delete": v1alpha1.CauseInstanceChanged, "Retain": v1alpha1.CauseReferenceChanged} {
		row := v1alpha1.ComposedResource{Nested: true, RequestedHash: "a", DeletionPolicy: policy}
		if got := CauseOfWrite(row, "a", v1alpha1.CauseReferenceChanged); got != want {
			t.Errorf("%s: got %s, want %s", policy, got, want)
		}
	}
}

func TestAWaitHidesNeitherASideEffectNorTheRevisionOfAParent(t *testing.T) {
	for by, want := range map[v1alpha1.Cause]v1alpha1.Cause{"InstanceChanged": "DependencyExcluded", "RevisionChanged": "RevisionChanged"} {
		for _, plans := range [][2]Demand{{Wanted, Undecided}, {Undecided, Dropped}} {
			row := v1alpha1.ComposedResource{}
			AfterUpdate(&row, Update{By: by, Before: plans[0], After: plans[1]})
			AsSideEffect(&row)
			if row.Cause != want {
				t.Errorf("%s, %v: got %s, want %s", by, plans, row.Cause, want)
			}
		}
	}
}

func TestAnUpdateDuringAWaitIsNotTakenForAChangeOfWhatIsRead(t *testing.T) {
	row := v1alpha1.ComposedResource{}
	AfterUpdate(&row, Update{By: v1alpha1.CauseInstanceChanged, Before: Undecided, After: Undecided})
	Drop(&row, true)
	if row.Cause != v1alpha1.CauseNoConsent {
		t.Errorf("got the cause %s, with which assumed data may go", row.Cause)
	}
}
