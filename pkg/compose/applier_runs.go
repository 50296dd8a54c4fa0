package compose

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// A Job may be cleaned up before krop has read whether it has succeeded, so a finalizer holds it until that is stored. Children in
// workspaces get none: krop can lose its access to a workspace, and the finalizer would then stay forever.

func isHeld(live *unstructured.Unstructured) bool {
	return slices.Contains(live.GetFinalizers(), v1alpha1.FinalizerRun)
}

// EndRun removes v1alpha1.FinalizerRun from a child that has it, and returns the child as it is then.
func EndRun(ctx context.Context, at plane.Plane, gvr schema.GroupVersionResource, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if live == nil || !isHeld(live) {
		return live, nil
	}
	return at.Update(ctx, gvr, engine.WithoutRunFinalizer(live), plane.WriteOptions{
		FieldManager: engine.FieldManager(types.UID(live.GetLabels()[v1alpha1.LabelInstanceUID])),
	})
}

// endRuns lets go of the children of a stored inventory that have nothing more to tell.
func (ap *applier) endRuns(ctx context.Context, inventory []v1alpha1.ComposedResource) error {
	ended := slices.DeleteFunc(named(inventory), func(row v1alpha1.ComposedResource) bool {
		live := ap.inventory.observed[row.Key()]
		return live == nil || !isHeld(live) || row.RunHash != "" && row.RunResult == "" && !isTerminating(live)
	})
	return cmp.Or(pass.InParallel(ctx, ended, func(ctx context.Context, row v1alpha1.ComposedResource) error {
		at, err := ap.scope.plane(ctx, row.Target)
		if err == nil {
			_, err = EndRun(ctx, at, ap.scope.request.version(row), ap.inventory.observed[row.Key()])
		}
		if err == nil || isSuperseded(err) { // an event follows
			return nil
		}
		return ap.scope.composer.report(ctx, ap.scope.request, rejection.Finding{Node: nodeOf(row), Key: row.Key(), Err: err})
	})...)
}
