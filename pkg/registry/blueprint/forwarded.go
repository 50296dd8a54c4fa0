package blueprint

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// NewREST is New without the Reconciler.
//
// Deprecated: Use New.
func NewREST(config Config) *REST {
	storage, _ := New(config)
	return storage
}

// Ensure forwards to Reconciler.Reconcile.
//
// Deprecated: Use the Reconciler that New returns.
func (r *REST) Ensure(ctx context.Context, key v1alpha1.InstanceKey) (exists bool, err error) {
	return r.reconciler.Reconcile(ctx, key)
}

// Expect forwards to Reconciler.Expect.
//
// Deprecated: Use the Reconciler that New returns.
func (r *REST) Expect(stored *unstructured.Unstructured) { r.reconciler.Expect(stored) }

// Load forwards to Reconciler.Load.
//
// Deprecated: Use the Reconciler that New returns.
func (r *REST) Load(ctx context.Context, key v1alpha1.InstanceKey) error {
	return r.reconciler.Load(ctx, key)
}

// Uses forwards to Reconciler.Uses.
//
// Deprecated: Use the Reconciler that New returns.
func (r *REST) Uses(key v1alpha1.InstanceKey, target v1alpha1.Target, group string) bool {
	return r.reconciler.Uses(key, target, group)
}

// RollOut forwards to Reconciler.RollOut.
//
// Deprecated: Use the Reconciler that New returns.
func (r *REST) RollOut(ctx context.Context, key v1alpha1.InstanceKey) error {
	return r.reconciler.RollOut(ctx, key)
}

// StepEnds forwards to Reconciler.StepEnds.
//
// Deprecated: Use the Reconciler that New returns.
func (r *REST) StepEnds(key v1alpha1.InstanceKey) (after time.Duration, ok bool) {
	return r.reconciler.StepEnds(key)
}
