package compose

import (
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// explanation is why a row is in its state: reason and details for programs, and a message for people.
type explanation struct {
	reason, message string
	details         *v1alpha1.RowDetails
}

// putInto replaces all three, so that none is left from an earlier state.
func (e explanation) putInto(row *v1alpha1.ComposedResource) {
	row.Reason, row.Message, row.Details = e.reason, engine.Truncated(e.message), e.details
}

// reasonOfAnswer is the reason for which an API server has rejected a request. Kubernetes answers 403 without a cause for quotas,
// webhooks and policies alike, so only its text tells a quota.
func reasonOfAnswer(said metav1.Status) string {
	switch {
	case said.Code == http.StatusForbidden && strings.Contains(said.Message, "exceeded quota"):
		return v1alpha1.ReasonQuotaExceeded
	case said.Details != nil && slices.ContainsFunc(said.Details.Causes, canWait):
		return v1alpha1.ReasonNestedBlocked
	default:
		return v1alpha1.ReasonChildRejected
	}
}

func canWait(cause metav1.StatusCause) bool { return cause.Type == v1alpha1.CauseTypeCanWait }

// describeReferences adds to the plan's references why they could not be read.
func (w *work) describeReferences(plan *engine.Plan) []v1alpha1.ComposedReference {
	references := plan.ComposedReferences()
	for _, f := range w.unreadableReferences(plan) {
		i := slices.IndexFunc(references, func(r v1alpha1.ComposedReference) bool {
			return r.ID == string(f.node.ID) && r.Reason == v1alpha1.ReasonReadFailed
		})
		if i < 0 {
			continue
		}
		p := problemOf(w.request, f)
		if references[i].Details = p.details; p.reason != v1alpha1.ReasonChildRejected {
			references[i].Reason = p.reason
		}
	}
	return references
}
