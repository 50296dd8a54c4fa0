package deletion

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func withSteps(phase v1alpha1.BeforeDeletionPhase, hold string) v1alpha1.Composition {
	return v1alpha1.Composition{Hold: hold, BeforeDeletion: &v1alpha1.BeforeDeletionStatus{Phase: phase}}
}

// plain is an instance without safeguards.
var plain = &metav1.ObjectMeta{}

func TestAnEndingSaysWhichListedDataStays(t *testing.T) {
	data := v1alpha1.ComposedResource{Name: "disk", HoldsData: v1alpha1.DataHeld}
	orphan := data
	orphan.State, orphan.Cause = v1alpha1.StateOrphaned, v1alpha1.CauseReferenceChanged
	for name, c := range map[string]struct {
		ending            Ending
		row               v1alpha1.ComposedResource
		outdated, unsaved bool
	}{
		"without steps":               {ending: EndingOf(plain, v1alpha1.Composition{}, false), row: orphan},
		"held":                        {ending: EndingOf(plain, v1alpha1.Composition{Hold: "k1"}, false), row: data, outdated: true},
		"from an earlier namespace":   {ending: EndingOf(plain, v1alpha1.Composition{}, true), row: data, outdated: true},
		"saved":                       {ending: EndingOf(plain, withSteps(v1alpha1.BeforeDeletionSucceeded, ""), false), row: data},
		"an orphan beside saved data": {ending: EndingOf(plain, withSteps(v1alpha1.BeforeDeletionSucceeded, ""), false), row: orphan, unsaved: true},
		"failed, with its hold":       {ending: EndingOf(plain, withSteps(v1alpha1.BeforeDeletionFailed, "k1"), false), row: data, unsaved: true},
		"failed, without a hold":      {ending: EndingOf(plain, withSteps(v1alpha1.BeforeDeletionFailed, ""), false), row: data, unsaved: true},
		"skipped, since it is held":   {ending: EndingOf(plain, withSteps(v1alpha1.BeforeDeletionSkipped, "k1"), false), row: data, outdated: true},
	} {
		facts := c.ending.OfRow(c.row)
		stays := c.outdated || c.unsaved
		if facts.Outdated != c.outdated || facts.Unsaved != c.unsaved || Decide(facts).Removes() == stays {
			t.Errorf("%s: got %+v, and %+v", name, facts, Decide(facts))
		}
	}
}
