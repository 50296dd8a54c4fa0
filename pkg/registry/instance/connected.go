package instance

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
)

// warnOfCluster warns whoever deletes a cluster's instance by name alone. The agent also names its UID, and kcp may not say who asks.
func warnOfCluster(ctx context.Context, instance metav1.Object, options *metav1.DeleteOptions) {
	if wire.ConnectedClusterOf(instance) == "" || options != nil && options.Preconditions != nil && options.Preconditions.UID != nil {
		return
	}
	addWarnings(ctx, instance.GetName()+" belongs to a connected cluster. Deleting it in the workspace deletes its data, unless a policy keeps that. "+
		"The agent creates the instance again, unless you delete it in the cluster")
}

// causesForAgent tell the agent whether a namespace that ends in the cluster would wait in vain for the instance's users.
func (r relations) causesForAgent(ctx context.Context, instance metav1.Object, uses []protection.Obstacle) []metav1.StatusCause {
	if wire.ConnectedClusterOf(instance) == "" || !slices.ContainsFunc(uses, func(use protection.Obstacle) bool { return r.outlasts(ctx, use.User, instance) }) {
		return nil
	}
	return []metav1.StatusCause{{Type: wire.CauseTypeUserStays, Message: "it is used from outside of its namespace in the cluster"}}
}

// outlasts says whether neither the user nor a parent of it is in the instance's namespace of the cluster. It is false if that is not known.
func (r relations) outlasts(ctx context.Context, user protection.User, instance metav1.Object) bool {
	for range budget.Nesting.Default + 1 {
		if user.Key.Namespace == instance.GetNamespace() && wire.ConnectedClusterOf(user.Instance) == wire.ConnectedClusterOf(instance) {
			return false
		}
		above, err := r.Users(ctx, user.Key.Export, user.Instance)
		parent := slices.IndexFunc(above, func(other protection.User) bool { return other.IsParent })
		if parent < 0 {
			return err == nil
		}
		user = above[parent]
	}
	return true
}
