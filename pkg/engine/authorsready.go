package engine

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// WithAuthorsReady combines the author's condition Ready, if there is one, with krop's: both must be true. It also returns the
// author's other conditions. The author's reason becomes a part of the message, since programs decide by krop's reasons.
func (h Health) WithAuthorsReady(authors []Condition) (Health, []Condition) {
	at := slices.IndexFunc(authors, func(c Condition) bool { return c.Type == v1alpha1.ConditionReady })
	if at < 0 {
		return h, authors
	}
	ready, others := authors[at], slices.Concat(authors[:at], authors[at+1:])
	if ready.Status == conditionTrue || h.Summary != v1alpha1.SummaryActive {
		return h, others
	}
	message := describeAuthorsReady(ready)
	h.Summary, h.BlockedBy, h.Conditions = v1alpha1.SummaryInProgress, phrase([]string{message}), slices.Clone(h.Conditions)
	for i, c := range h.Conditions {
		switch {
		case c.Type == v1alpha1.ConditionReady:
			h.Conditions[i] = Condition{c.Type, conditionFalse, v1alpha1.ReasonNotReady, message}
		case c.Type == v1alpha1.ConditionProgressing && c.Status == conditionFalse:
			h.Conditions[i] = Condition{c.Type, conditionTrue, v1alpha1.ReasonNotReady, message}
		}
	}
	return h, others
}

func describeAuthorsReady(ready Condition) string {
	message := "the blueprint says Ready=" + ready.Status
	if ready.Reason != "" {
		message += " (" + ready.Reason + ")"
	}
	if ready.Message != "" {
		message += ": " + ready.Message
	}
	return Truncated(message)
}
