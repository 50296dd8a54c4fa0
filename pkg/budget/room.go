package budget

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// CauseFull marks the answer to a nested instance whose consumer has no room. Its message is fit for that consumer.
const CauseFull metav1.CauseType = "WorkspaceFull"

// Refusal says why the author's status fields may not grow. Its text has no amounts, so that it stays the same from pass to pass.
type Refusal string

// Error implements error.
func (r Refusal) Error() string { return string(r) }
