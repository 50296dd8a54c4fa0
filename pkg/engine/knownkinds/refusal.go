package knownkinds

import "k8s.io/apimachinery/pkg/runtime/schema"

// Refusal says how an operator reports that it can't apply the spec of an object, which may stay ready.
type Refusal struct {
	// Conditions are TYPE=STATUS, the most telling first.
	Conditions []string `json:"conditions"`
	// PausedReason is their reason if the operator was told not to try.
	PausedReason string `json:"pausedReason"`
}

// RefusalOf returns the Refusal of the first row that has one for a kind. It is zero if there is none.
func RefusalOf(kind schema.GroupVersionKind) Refusal {
	all := rows()
	for i := range all {
		if all[i].Refusal != nil && all[i].matches(kind, nil) {
			return *all[i].Refusal
		}
	}
	return Refusal{}
}
