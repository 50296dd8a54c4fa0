package compose

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/redact"
	"go.opendefense.cloud/krop/pkg/plane"
)

// redactorOf knows all Secrets that the work has read or written, and those that the plan is about to write.
func (rd *reader) redactorOf(plan *engine.Plan) *redact.Redactor {
	return redact.Lazy(func(r *redact.Redactor) {
		for _, object := range rd.inventory.observed {
			r.AddSecrets(object)
		}
		for _, first := range rd.inventory.readings { // with the values that this work has replaced
			r.AddSecrets(first.object)
		}
		for _, read := range rd.references {
			r.AddSecrets(read.Objects...)
		}
		for i := range plan.Nodes {
			for _, child := range plan.Nodes[i].Children {
				r.AddSecrets(child.Object)
			}
		}
		if record := rd.scope.takeover.Record(); record != nil {
			r.AddData(record.Details)
		}
	})
}

// secretsIfComplete is nil if one of the instance's Secrets could not be read.
func (rd *reader) secretsIfComplete() *redact.Redactor {
	secrets := corev1.Resource("secrets")
	for key := range rd.unreadable {
		if key.GroupResource == secrets {
			return nil
		}
	}
	for key, state := range rd.inventory.children {
		if key.GroupResource == secrets && state.err != nil && state.live == nil {
			return nil
		}
	}
	return rd.secrets
}

// redactedError is the error of a failed write without the values of Secrets. API servers and webhooks quote what they reject.
func (rd *reader) redactedError(a attempt) error {
	if len(a.node.Generated) > 0 {
		rd.secrets.AddSecrets(a.child.Object) // no plan has the values that were drawn for this write
	}
	// krop tells some answers apart only by these words.
	public := []string{webhookDenial, "exceeded quota", v1alpha1.WaitForOthersHint}
	if denial, isDenied := plane.DeniedBy(a.err); isDenied {
		public = append(public, fmt.Sprintf("cannot %s resource %q in API group %q", denial.Verb, denial.Resource.Resource, denial.Resource.Group))
	}
	return rd.secrets.StatusError(a.err, public...)
}
