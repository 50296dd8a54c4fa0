package cli

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestTheRolloutOfAPackageEndsWhenItIsReadyOrStalled(t *testing.T) {
	for _, c := range []struct {
		reason, want   string
		ready, stalled metav1.ConditionStatus
		observed       int64
		waits, fails   bool
	}{
		{reason: v1alpha1.ReasonInstalled, ready: "True", observed: 2, want: "package/db successfully rolled out: why"},
		{reason: v1alpha1.ReasonInstalled, ready: "True", observed: 1, want: "Waiting", waits: true},
		{reason: v1alpha1.ReasonInstalling, observed: 2, want: "Rolling out revision 3: why", waits: true},
		{reason: v1alpha1.ReasonBlocked, stalled: "True", observed: 2, want: "is blocked: why", fails: true},
		{reason: v1alpha1.ReasonBlocked, observed: 2, want: "is blocked: why", fails: true},
		{reason: v1alpha1.ReasonWaitingForPackages, observed: 2, want: "why", waits: true},
		{reason: v1alpha1.ReasonRolloutStopped, stalled: "True", observed: 2, want: "krop rollback package/db", fails: true},
	} {
		p := &v1alpha1.Package{ObjectMeta: metav1.ObjectMeta{Name: "db", Generation: 2}}
		p.Status.Revision, p.Status.ObservedGeneration = 3, c.observed
		p.Status.Conditions = []metav1.Condition{
			{Type: v1alpha1.ConditionReady, Status: c.ready, Reason: c.reason, Message: "why"}, {Type: v1alpha1.ConditionStalled, Status: c.stalled},
		}
		var out strings.Builder
		said, err := printPackageRollout(&out, p, "")
		if c.waits != (said != "") || c.fails != (err != nil) || !strings.Contains(fmt.Sprint(out.String(), err), c.want) {
			t.Errorf("%+v: printed %q, waits for %q, %v", c, out.String(), said, err)
		}
	}
}
