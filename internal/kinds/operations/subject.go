package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// findSubject reads the instance and the watched object, and checks that the run applies to them.
func (a *attempt) findSubject(ctx context.Context) (err error) {
	if a.served, err = a.runnable(a.op.Operation); err != nil || !a.Owns(a.op.provider) {
		return errPostponed
	}
	a.plan = operationplan.Run{
		Scope: a.scope(a.op, a.served), Operation: a.op.Operation, Limits: a.Limits,
		Name: a.run.Name, UID: cmp.Or(a.run.parentUID, a.run.UID), Time: a.run.Spec.Time.Time, DryRun: a.run.Spec.DryRun,
	}
	if a.run.Spec.Instance != nil {
		if err := a.findInstance(ctx, *a.run.Spec.Instance); err != nil {
			return err
		}
	}
	if a.op.Spec.Watch != nil {
		a.plan.Watched, err = a.findWatched(ctx)
	}
	return err
}

// findWatched returns nil for a run that is for none of the watched objects.
func (a *attempt) findWatched(ctx context.Context) (*unstructured.Unstructured, error) {
	watch := a.op.Spec.Watch
	wanted := cmp.Or(a.run.Spec.Watched, &v1alpha1.RunObject{Namespace: watch.Namespace, Name: watch.Name})
	switch {
	case wanted.Name == "":
		return nil, nil
	case a.run.Spec.WatchedDeleted:
		deleted := &unstructured.Unstructured{}
		deleted.SetGroupVersionKind(operationspec.KindOf(watch.OperationKind))
		deleted.SetNamespace(wanted.Namespace)
		deleted.SetName(wanted.Name)
		deleted.SetUID(wanted.UID)
		deleted.SetDeletionTimestamp(new(metav1.NewTime(a.run.Spec.Time.Time)))
		return deleted, nil
	}
	found, err := a.readWatched(ctx, *wanted)
	if found == nil && err == nil {
		return nil, skip("the watched object does not exist")
	}
	return found, err
}

// readWatched returns nil if no object has the name.
func (e *executor) readWatched(ctx context.Context, wanted v1alpha1.RunObject) (*unstructured.Unstructured, error) {
	read := v1alpha1.OperationRead{OperationObjects: *e.op.Spec.Watch}
	read.Namespace, read.Name = wanted.Namespace, wanted.Name
	found, err := e.scope(e.op, nil).Read(ctx, read)
	return cmp.Or(found...), err
}

// currentInstance fails unless the run may work on its instance now.
func (a *attempt) currentInstance(ctx context.Context, wanted v1alpha1.RunObject) (*unstructured.Unstructured, error) {
	if a.served == nil {
		return nil, skip("the Operation is no longer for instances")
	}
	instance, err := a.readInstance(ctx, instanceKeyOf(wanted))
	switch {
	case apierrors.IsNotFound(err), err == nil && instance.GetUID() != wanted.UID:
		return nil, skip("the instance is gone")
	case err != nil:
		return nil, errPostponed
	}
	switch why := whyLeftAlone(instance); {
	case why == "":
		return instance, nil
	case instance.GetDeletionTimestamp() != nil:
		return nil, skip("the instance is " + why)
	case a.run.Spec.Change > 0: // no later run would make up for it
		return nil, &waitError{"the instance is " + why}
	case !engine.HasFailed(instance) && errors.Is(a.checkWhen(instance), errWhenIsFalse): // a hold itself sets the state ERROR
		return nil, errWhenIsFalse
	default:
		return nil, skipForNow("the instance is " + why)
	}
}

// readInstance spares a new part a read of etcd, if the cache has the version that was listed. The cache may be behind the list: that
// comes from etcd if the cache is slow or has just started.
func (a *attempt) readInstance(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error) {
	if a.run.object == nil {
		if cached, err := a.served.Records.GetCached(ctx, key); err == nil && cached.GetResourceVersion() == a.run.listedVersion {
			return cached, nil
		}
	}
	return a.served.Records.Get(ctx, key)
}

func instanceKeyOf(instance v1alpha1.RunObject) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Cluster: logicalcluster.Name(instance.Cluster), Namespace: instance.Namespace, Name: instance.Name}
}

// recheckInstance comes right before the writes: the functions may have taken long.
func (a *attempt) recheckInstance(ctx context.Context) error {
	if a.plan.Instance == nil {
		return nil
	}
	if isCurrent, err := a.served.Records.IsCurrent(ctx, a.Storage, a.plan.Instance); err != nil {
		return errPostponed
	} else if isCurrent {
		return nil
	}
	_, err := a.currentInstance(ctx, *a.run.Spec.Instance)
	return err
}

func (a *attempt) findInstance(ctx context.Context, wanted v1alpha1.RunObject) error {
	instance, err := a.currentInstance(ctx, wanted)
	if err != nil {
		return err
	}
	instance.SetManagedFields(nil)
	composition, err := engine.CompositionOf(instance)
	if a.plan.Instance, a.plan.Composition = instance, composition; err != nil {
		return err
	}
	a.plan.Source = planeSource{a.Controller, a.exemptions()}
	if err := a.checkWhen(instance); err != nil {
		return err
	}
	return a.checkClaims(ctx)
}

var errWhenIsFalse = skip("spec.when is false, or reads a field that the instance does not have")

func (a *attempt) checkWhen(instance *unstructured.Unstructured) error {
	if a.op.When != nil && a.op.Spec.Watch == nil && a.run.Spec.Parent != "" && a.run.Status.Answer == nil {
		if holds, err := a.op.When.Holds(a.op.provider, instance); err != nil {
			return fmt.Errorf("spec.when: %w", err)
		} else if !holds {
			return errWhenIsFalse
		}
	}
	return nil
}

// whyLeftAlone is empty for an instance that runs may work on.
func whyLeftAlone(instance *unstructured.Unstructured) string {
	switch {
	case instance.GetDeletionTimestamp() != nil:
		return "being deleted"
	case v1alpha1.PausedBy(instance) != "":
		return "paused"
	case deletion.IsHeld(instance):
		return "held after a restore"
	case engine.IsOrphaned(instance):
		return "an orphan"
	default:
		return ""
	}
}

// checkClaims skips a consumer who has not accepted a claim. As a failure, that would let a few consumers stop a run for all.
func (a *attempt) checkClaims(ctx context.Context) error {
	var needed []v1alpha1.PermissionClaim
	for _, each := range a.op.uses() {
		if each.Target != v1alpha1.TargetConsumer {
			continue
		}
		at, err := a.plan.Locate(ctx, each.OperationKind)
		if err != nil {
			return err
		}
		if at.Resource.GroupResource() != a.served.Program.Resource() {
			needed = append(needed, claimscope.Wide(v1alpha1.PermissionClaim{Group: at.Resource.Group, Resource: at.Resource.Resource, Verbs: each.verbs}))
		}
	}
	if missing, _ := a.Claims.Unaccepted(a.served.Export, logicalcluster.From(a.plan.Instance), needed); len(missing) > 0 {
		return &unacceptedError{missing}
	}
	return nil
}

// unacceptedError skips a run, and is stored and told to the consumer.
type unacceptedError struct{ claims []v1alpha1.PermissionClaim }

func (e *unacceptedError) Error() string {
	return "the consumer has not accepted " + v1alpha1.DescribeClaims(e.claims)
}
