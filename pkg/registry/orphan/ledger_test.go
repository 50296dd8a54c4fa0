package orphan

import (
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

func TestTheGracePeriodCountsFromTheProofOfAnAbsence(t *testing.T) {
	const grace = time.Hour
	for _, cause := range []v1alpha1.Cause{v1alpha1.CauseBindingAbsent, v1alpha1.CauseProviderAbsent} {
		for _, data := range []v1alpha1.DataMark{v1alpha1.DataNone, v1alpha1.DataHeld} {
			ledger, spec := NewLedger(), Of(v1alpha1.ExportKey{Cluster: "provider", Name: "apps.example.org"}, "apps")
			spec.Instance = &v1alpha1.OrphanInstance{UID: "shop"}
			for i, step := range []struct{ unproven, expired bool }{{unproven: true}, {}, {expired: true}, {unproven: true}, {}} {
				facts, left, err := ledger.Review(t.Context(), spec, deletion.Facts{Cause: cause, Data: data, Unproven: step.unproven}, grace)
				if err != nil {
					t.Fatal(err)
				}
				record := ledger.Get(IDOf(spec)).DeepCopy()
				if hasDeadline := record.Spec.DeleteAfter != nil; hasDeadline == step.unproven {
					t.Errorf("%s, data %s, step %d: deleted after %v", cause, data, i, record.Spec.DeleteAfter)
				}
				if !step.unproven && (facts.Expired != step.expired || (left > grace/2) == step.expired) {
					t.Errorf("%s, data %s, step %d: expired %t, with %s left", cause, data, i, facts.Expired, left)
				}
				record.Spec.Since.Time = record.Spec.Since.Add(-2 * grace) // the time passes
				ledger.set(IDOf(spec), record)
			}
		}
	}
}
