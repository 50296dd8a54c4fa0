package deletion

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var absences = []v1alpha1.Cause{
	v1alpha1.CauseBindingAbsent, v1alpha1.CauseBindingOrphaned, v1alpha1.CauseNamespaceAbsent, v1alpha1.CauseProviderAbsent,
	v1alpha1.CauseInstanceAbsent, v1alpha1.CauseNotInInventory,
}

func TestEachCauseHasItsRowOfTheTable(t *testing.T) {
	// An ordinary child, one of a kind from an APIExport, one with data, one without marks, and an ordinary one of a protected instance.
	columns := [...]Facts{{Data: v1alpha1.DataNone}, {Data: v1alpha1.DataAssumed}, {Data: v1alpha1.DataHeld}, {}, {Data: v1alpha1.DataNone, Protected: true}}
	for _, row := range []struct {
		causes  []v1alpha1.Cause
		expired bool
		want    [len(columns)]Verdict
	}{
		{[]v1alpha1.Cause{CauseRequested}, false, [...]Verdict{Delete, Delete, Delete, Delete, Reject}},
		{[]v1alpha1.Cause{
			v1alpha1.CauseInstanceDeleted, v1alpha1.CauseInstanceChanged, v1alpha1.CauseBlueprintDeleted, v1alpha1.CauseNamespaceDeleted,
			v1alpha1.CauseProviderDeleted, v1alpha1.CauseDataLossAllowed, v1alpha1.CauseOrphanDeleted, CauseSuperseded,
		}, false, [...]Verdict{Delete, Delete, Delete, Delete, Delete}},
		{[]v1alpha1.Cause{v1alpha1.CauseBindingDeleted}, true, [...]Verdict{Delete, Delete, Delete, Delete, Orphan}},
		{[]v1alpha1.Cause{v1alpha1.CauseRevisionChanged, v1alpha1.CauseDependencyExcluded, v1alpha1.CauseNoConsent, v1alpha1.CauseInstanceMoved}, true, [...]Verdict{Delete, Orphan, Orphan, Orphan, Delete}},
		{[]v1alpha1.Cause{v1alpha1.CauseReferenceChanged}, true, [...]Verdict{Delete, Delete, Orphan, Orphan, Delete}},
		{[]v1alpha1.Cause{v1alpha1.CauseNamespaceReplaced, v1alpha1.CauseStatefulSetDeleted}, true, [...]Verdict{Orphan, Orphan, Orphan, Orphan, Orphan}},
		{absences, false, [...]Verdict{Orphan, Orphan, Orphan, Orphan, Orphan}},
		{absences, true, [...]Verdict{Delete, Orphan, Orphan, Orphan, Orphan}},
		{[]v1alpha1.Cause{"", "OfALaterRelease"}, true, [...]Verdict{Nothing, Nothing, Nothing, Nothing, Nothing}},
	} {
		for _, cause := range row.causes {
			for i, facts := range columns {
				facts.Cause, facts.Expired = cause, row.expired
				if got := Decide(facts).Verdict; got != row.want[i] {
					t.Errorf("%+v: %s, want %s", facts, got, row.want[i])
				}
				ran := false
				if err := Run(facts, func() error { ran = true; return nil }); ran != (row.want[i] == Delete) || ran != (err == nil) {
					t.Errorf("%+v: deleted is %t, with error %v", facts, ran, err)
				}
				if facts.Policy = v1alpha1.DeletionRetain; row.want[i] == Delete && cause != CauseRequested && Decide(facts).Verdict != Release {
					t.Errorf("%+v: the policy is ignored", facts)
				}
			}
		}
	}
}

func TestAnyDoubtKeepsAnOrphanBeyondTheGracePeriod(t *testing.T) {
	for facts, want := range map[Facts]v1alpha1.Kept{
		{BlueprintPaused: true}: v1alpha1.KeptPaused, {InstancePaused: true}: v1alpha1.KeptPaused, {NotEmpty: true}: v1alpha1.KeptNotEmpty,
		{SharesData: true}: v1alpha1.KeptShared,
		{Copied: true}:     v1alpha1.KeptCopy, {Unproven: true}: v1alpha1.KeptUnproven, {OlderThanStorage: true}: v1alpha1.KeptOtherStorage, {UserWritable: true}: v1alpha1.KeptConsumer,
	} {
		for _, cause := range absences {
			facts.Cause, facts.Data, facts.Expired = cause, v1alpha1.DataNone, true
			if got := Decide(facts); got != keep(want) {
				t.Errorf("%+v: %+v, want an orphan that is kept as %s", facts, got, want)
			}
		}
	}
}

func TestOnlyWhatIsWorthSavingStaysWithoutItsLastStep(t *testing.T) {
	for _, c := range []struct {
		facts Facts
		want  Decision
	}{
		{Facts{Data: v1alpha1.DataNone}, Decision{Verdict: Delete}},
		{Facts{Data: v1alpha1.DataHeld}, keep(v1alpha1.KeptData)},
		{Facts{Data: v1alpha1.DataAssumed}, keep(v1alpha1.KeptData)},
		{Facts{Data: v1alpha1.DataNone, Protected: true}, keep(v1alpha1.KeptData)},
		{Facts{Data: v1alpha1.DataHeld, Policy: v1alpha1.DeletionRetain}, keep(v1alpha1.KeptData)},
		{Facts{Data: v1alpha1.DataNone, Policy: v1alpha1.DeletionOrphan}, Decision{Verdict: Release}},
	} {
		c.facts.Cause, c.facts.Unsaved = v1alpha1.CauseInstanceDeleted, true
		if got := Decide(c.facts); got != c.want {
			t.Errorf("%+v: %+v, want %+v", c.facts, got, c.want)
		}
	}
}

func TestAProvidersConsentYieldsToAProtection(t *testing.T) {
	if got := Decide(Facts{Cause: v1alpha1.CauseDataLossAllowed, Data: v1alpha1.DataHeld, Protected: true}); got != keep(v1alpha1.KeptData) {
		t.Errorf("got %+v", got)
	}
}

func TestAnUnboundInstanceWithDataOutsideWaitsWholeForTheGracePeriod(t *testing.T) {
	for _, data := range []v1alpha1.DataMark{v1alpha1.DataHeld, v1alpha1.DataNone} { // the instance, and its child without data
		facts := Facts{Cause: v1alpha1.CauseBindingDeleted, Data: data, HasDataOutside: true}
		if got := Decide(facts); got != (Decision{Verdict: Orphan}) {
			t.Errorf("%+v: %+v, want an orphan that expires", facts, got)
		}
		facts.Expired = true
		if Decide(facts).Verdict != Delete {
			t.Errorf("%+v: it stays", facts)
		}
		facts.HasParent = true
		if Decide(facts) != keep(v1alpha1.KeptData) {
			t.Errorf("%+v: it goes without its parent", facts)
		}
	}
}
