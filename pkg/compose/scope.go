package compose

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/composing/handover"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// scope is what one call is about: the request, and the facts that all stages share. It knows no child.
type scope struct {
	composer *Composer
	// request gets its Host from the first plan. A handover and the last status replace its Instance.
	request Request
	mode    mode
	// revision is the one that the instance had when the call began.
	revision int64
	// move is set while the instance has children on its previous host.
	move *v1alpha1.Move
	// owners are references to the consumer's bindings. unbound is the error if they can't be determined.
	owners   []metav1.OwnerReference
	unbound  error
	takeover handover.Takeover
}
