package gc

import (
	"context"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/engine"
)

// This file orders a deletion: first the instance's users go, then what it owns, then its children.

// awaitOthers says whether the children have to wait. held says that the instance has krop's finalizer. Users that only go because
// the instance owns them don't keep the deletion from being passed on.
func (r *reconciler) awaitOthers(ctx context.Context, instance *unstructured.Unstructured, held bool) (waits bool, err error) {
	var users []protection.User
	if held {
		if users, err = r.awaitedUsers(ctx, instance); err != nil {
			return false, err
		}
	}
	going := map[types.UID]bool{instance.GetUID(): true}
	isIndependent := func(user protection.User) bool {
		return !r.controller.goesWith(ctx, r.key.Cluster, user.Instance.GetUID(), going)
	}
	if !slices.ContainsFunc(users, isIndependent) {
		if waits, err := r.awaitDependents(ctx, instance); waits || err != nil {
			return waits, err
		}
	}
	return r.awaitUsers(ctx, instance, users)
}

// awaitedUsers returns the users that the instance has to wait for.
func (r *reconciler) awaitedUsers(ctx context.Context, instance *unstructured.Unstructured) ([]protection.User, error) {
	if r.providerLost {
		return nil, nil
	}
	users, err := r.controller.config.Uses.Find(ctx, r.key.Export, instance)
	if err != nil {
		return nil, fmt.Errorf("reading who uses the instance: %w", err)
	}
	return protection.Teardown{
		Key: r.key, Instance: instance, Unwanted: r.unwanted != "",
		GoAfter: r.controller.goAfter, IsNamespaceEnding: r.controller.config.IsNamespaceEnding,
	}.Awaited(ctx, users), nil
}

// awaitUsers says whether there are users to wait for, and names them in the instance's status.
func (r *reconciler) awaitUsers(ctx context.Context, instance *unstructured.Unstructured, users []protection.User) (waits bool, err error) {
	var awaited []string
	for _, user := range users {
		awaited = append(awaited, user.String())
	}
	if len(awaited) == 0 {
		return false, nil
	}
	return true, r.report(ctx, instance, engine.SummarizeUsed(awaited))
}

// goesWith says whether an instance is going, or its parent is, or all of its owners are. It adds its answers to going. What can't be
// read stays.
func (l *InstanceController) goesWith(ctx context.Context, consumer logicalcluster.Name, uid types.UID, going map[types.UID]bool) bool {
	if goes, known := going[uid]; known {
		return goes
	}
	going[uid] = false // ends a cycle
	_, instance, err := l.withUID(ctx, consumer, uid)
	if err != nil || instance == nil {
		return false
	}
	above := instance.GetOwnerReferences()
	if parent := instance.GetLabels()[v1alpha1.LabelInstanceUID]; parent != "" {
		above = []metav1.OwnerReference{{UID: types.UID(parent)}}
	}
	stays := func(owner metav1.OwnerReference) bool { return !l.goesWith(ctx, consumer, owner.UID, going) }
	going[uid] = len(above) > 0 && !slices.ContainsFunc(above, stays)
	return going[uid]
}

// isHeldBy says whether an owned object may be unable to go while its owner waits for it: the owner or one of its children uses it,
// directly or through other instances.
func (l *InstanceController) isHeldBy(ctx context.Context, owned types.UID, owner *unstructured.Unstructured) (bool, error) {
	seen := sets.New(owned)
	for next := []types.UID{owned}; len(next) > 0 && !seen.Has(owner.GetUID()); next = next[1:] {
		holders, err := l.holdersOf(ctx, logicalcluster.From(owner), next[0])
		if err != nil {
			return false, err
		}
		next = append(next, sets.New(holders...).Difference(seen).UnsortedList()...)
		seen.Insert(holders...)
	}
	return seen.Has(owner.GetUID()), nil
}

// holdersOf returns what can keep an instance from going: what it owns, its children, its users and its parent.
func (l *InstanceController) holdersOf(ctx context.Context, consumer logicalcluster.Name, uid types.UID) ([]types.UID, error) {
	key, instance, err := l.withUID(ctx, consumer, uid)
	if err != nil || instance == nil {
		return nil, err
	}
	holders := l.config.Owners.Owned(instance)
	for _, row := range inventory(instance) {
		holders = append(holders, row.UID)
	}
	users, err := l.config.Uses.Find(ctx, key.Export, instance)
	for _, user := range users {
		if user.Instance != nil {
			holders = append(holders, user.Instance.GetUID())
		}
	}
	return holders, err
}

// withUID reads an instance of any kind in a workspace; nil if none is known.
func (l *InstanceController) withUID(ctx context.Context, consumer logicalcluster.Name, uid types.UID) (v1alpha1.InstanceKey, *unstructured.Unstructured, error) {
	for _, kind := range l.kindsIn(consumer) {
		if key, ok := kind.index.find(uid); ok && key.Cluster == consumer {
			_, instances := kind.current()
			instance, err := instances.Get(ctx, key)
			if apierrors.IsNotFound(err) || err == nil && instance.GetUID() != uid {
				break
			}
			return key, instance, err
		}
	}
	return v1alpha1.InstanceKey{}, nil, nil
}
