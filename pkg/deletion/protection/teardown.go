package protection

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Teardown is an instance that is being deleted. It may have users: all around it goes, it waits for others, or a user was stored
// at the same time. Its children are then kept until the users are gone, so that what is used goes last.
type Teardown struct {
	Key      v1alpha1.InstanceKey
	Instance *unstructured.Unstructured
	// Unwanted says that it goes because its binding, namespace or provider has gone.
	Unwanted bool
	// GoAfter returns the instances that can only go after one: its parent, and those that it reads.
	GoAfter func(context.Context, *unstructured.Unstructured) []*unstructured.Unstructured
	// IsNamespaceEnding says whether the instance's namespace is known to be deleted; nil if that is never known.
	IsNamespaceEnding func(context.Context, v1alpha1.InstanceKey) bool
}

// Awaited filters the instance's users, in place, down to those that it has to wait for.
func (t Teardown) Awaited(ctx context.Context, users []User) []User {
	return slices.DeleteFunc(users, func(user User) bool { return user.Instance == nil || user.IsParent || !t.goesFirst(ctx, user) })
}

// goesFirst says whether a user is to be gone before the instance. That is so if it is being deleted, too, or will be with their
// namespace. If neither is known, the user stays: the instance waits for it only where nothing else waits for the instance.
func (t Teardown) goesFirst(ctx context.Context, user User) bool {
	// Of two that use each other, one that was deleted in order to wait does so until the other is deleted too.
	isPatient := v1alpha1.WaitsForOthers(t.Instance) && user.Instance.GetDeletionTimestamp() == nil
	switch {
	case !isPatient && t.awaits(ctx, user.Instance.GetUID()):
		return false
	case user.Instance.GetDeletionTimestamp() != nil:
		return true
	case user.Key.Namespace == t.Key.Namespace && t.IsNamespaceEnding != nil && t.IsNamespaceEnding(ctx, t.Key):
		return true
	case t.Unwanted, isForced(t.Instance):
		return false
	case user.Key.Namespace == t.Key.Namespace:
		return true
	default:
		return t.IsNamespaceEnding != nil && !t.IsNamespaceEnding(ctx, t.Key)
	}
}

// awaits says whether the instance with this UID can't go before this one: that is its child, or is read by it, directly or through
// other instances. Without this, two instances that use each other would wait for ever.
func (t Teardown) awaits(ctx context.Context, uid types.UID) bool {
	seen, next := sets.New(t.Instance.GetUID()), []*unstructured.Unstructured{t.Instance}
	for len(next) > 0 {
		for _, before := range t.GoAfter(ctx, next[0]) {
			if before.GetUID() == uid {
				return true
			}
			if !seen.Has(before.GetUID()) {
				seen.Insert(before.GetUID())
				next = append(next, before)
			}
		}
		next = next[1:]
	}
	return false
}
