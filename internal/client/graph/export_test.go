package graph

import "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"

// WithDetails returns the node as a row with this reason and these details gives it.
func (n Node) WithDetails(reason string, details v1alpha1.RowDetails) Node {
	n.Reason, n.details = reason, &details
	return n
}
