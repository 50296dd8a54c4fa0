// Package rejection puts the errors of children into words for an instance's user: as the reason of a row, or as the Status of a
// rejected request. What may name another tenant's objects goes only to krop's log.
package rejection

import (
	"errors"
	"fmt"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Finding is an error that concerns one child, a whole node (Key is zero), the instance's namespace (Node is nil), or the
// instance's status (Node is nil and Key is zero).
type Finding struct {
	Node *engine.NodePlan
	Key  v1alpha1.ObjectKey
	Err  error
	// Advice is what only the caller knows; may be empty.
	Advice string
}

func (f Finding) subject() string {
	switch {
	case f.Node != nil:
		return pass.Describe(f.Node, f.Key)
	case f.Key.Name != "":
		return fmt.Sprintf("namespace %q", f.Key.Name)
	default:
		return "status"
	}
}

// field is where the finding is in the request's Status: the node, or the instance's own field.
func (f Finding) field() string {
	if f.Node == nil {
		return "metadata.namespace"
	}
	return fmt.Sprintf("resources[%s]", f.Node.ID)
}

// ExpressionErrors are the failed expressions in an error that may join several.
func ExpressionErrors(err error) []*engine.ExpressionError {
	if err == nil {
		return nil
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var all []*engine.ExpressionError
		for _, part := range joined.Unwrap() {
			all = append(all, ExpressionErrors(part)...)
		}
		return all
	}
	var failure *engine.ExpressionError
	if !errors.As(err, &failure) {
		return nil
	}
	return []*engine.ExpressionError{failure}
}
