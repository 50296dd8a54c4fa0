package registry

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
)

// Exposing reads instances for those who reach their Pods. It looks the blueprint up for each call, since a session outlasts revisions.
type Exposing struct{ Catalog *Catalog }

var _ exposed.Store = Exposing{}

// errUnloaded stands for errors that may quote a blueprint, a host or the provider's workspace.
var errUnloaded error = apierrors.NewServiceUnavailable("the instance or its revision cannot be loaded: try again, or ask the provider")

// Load implements exposed.Store.
func (e Exposing) Load(ctx context.Context, key v1alpha1.InstanceKey) (*exposed.Instance, error) {
	served, isServed := e.Catalog.Lookup(key.Export)
	if !isServed {
		return nil, errUnloaded
	}
	instance, err := served.Records.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	return e.withPrograms(ctx, key, instance)
}

// Nested implements exposed.Store.
func (e Exposing) Nested(ctx context.Context, parent v1alpha1.InstanceKey, row v1alpha1.ComposedResource) (*exposed.Instance, error) {
	key, nested, err := e.Catalog.StoredChild(ctx, parent, row)
	if err != nil {
		return nil, errUnloaded
	}
	if nested == nil {
		return nil, nil
	}
	return e.withPrograms(ctx, key, nested)
}

func (e Exposing) withPrograms(ctx context.Context, key v1alpha1.InstanceKey, instance *unstructured.Unstructured) (*exposed.Instance, error) {
	served, isServed := e.Catalog.Lookup(key.Export)
	if !isServed || served.Programs == nil {
		return nil, errUnloaded
	}
	own, err := served.Programs.For(ctx, instance, false)
	if err != nil {
		return nil, errUnloaded
	}
	inventory, err := engine.CompositionOf(instance)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	loaded := &exposed.Instance{Key: key, Object: instance, Inventory: inventory, Program: own.Program, Newest: served.Programs.Current()}
	switch {
	case e.Catalog.IsPaused(key.Export):
		loaded.Paused = engine.PausedByProvider
	case inventory.Hold != "":
		loaded.Paused = "held after a restore"
	default:
		loaded.Paused = engine.WhyPaused(instance)
	}
	return loaded, nil
}

// EditStatus implements jobs.Statuses. The controller answers the write with a pass.
func (e Exposing) EditStatus(ctx context.Context, of *exposed.Instance, edit func(*unstructured.Unstructured) error) error {
	served, isServed := e.Catalog.Lookup(of.Key.Export)
	if !isServed {
		return errUnloaded
	}
	unlock, err := served.Records.Lock(ctx, of.Key)
	if err != nil {
		return errUnloaded
	}
	defer unlock()
	return retry.OnConflict(retry.DefaultRetry, func() error { // the lock does not hold for other replicas
		stored, err := served.Records.Get(ctx, of.Key)
		if err != nil || stored.GetUID() != of.Object.GetUID() {
			return errUnloaded
		}
		next := stored.DeepCopy()
		if err := edit(next); err != nil {
			return err
		}
		_, err = served.Records.Record(ctx, stored, next)
		return err
	})
}
