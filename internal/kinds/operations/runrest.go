package operations

import (
	"context"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/registry"
)

var _ rest.GracefulDeleter = &RunREST{}

// RunREST serves OperationRuns, which users can read and delete.
type RunREST struct {
	*registry.ReadOnlyREST
	controller *Controller
}

// NewRunREST serves the runs of a controller.
func NewRunREST(controller *Controller) *RunREST {
	return &RunREST{ReadOnlyREST: registry.NewReadOnlyREST(controller.Runs), controller: controller}
}

// Delete marks a run. Its follower cancels it, and removes it as it trims the history. With the policy Orphan, all its objects stay.
func (r *RunREST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (_ runtime.Object, isGone bool, _ error) {
	key, err := registry.KeyIn(ctx, v1alpha1.ExportKey{}, name)
	if err != nil {
		return nil, false, err
	}
	var run *storedRun
	// The run's worker writes it too.
	err = retry.OnError(retry.DefaultBackoff, apierrors.IsConflict, func() (err error) {
		if run, err = r.controller.runs.get(ctx, key.Cluster, name); err != nil {
			return err
		}
		if _, _, err := rest.BeforeDelete(r.controller.Runs.Main.DeleteStrategy, ctx, run.object, options); err != nil {
			return err
		}
		if validate != nil {
			if err := validate(ctx, run.object); err != nil {
				return err
			}
		}
		isGone, err = r.delete(ctx, run, options)
		return err
	})
	if err != nil {
		return nil, false, err
	}
	return run.object, isGone, nil
}

func (r *RunREST) delete(ctx context.Context, run *storedRun, options *metav1.DeleteOptions) (isGone bool, _ error) {
	isLookedAfter, err := r.isLookedAfter(ctx, run.OperationRun)
	if err != nil || dryrun.IsDryRun(options.DryRun) {
		return false, err
	}
	if options.PropagationPolicy != nil && *options.PropagationPolicy == metav1.DeletePropagationOrphan {
		v1alpha1.Annotate(run, v1alpha1.AnnotationOrphanChildren, "true")
	}
	if !isLookedAfter {
		if err := r.controller.removeOne(ctx, run, farewellOf(run, deleteObjects)); err != nil {
			return false, registry.Unavailable("the run or its objects can't be deleted now", err)
		}
		return true, nil
	}
	if run.DeletionTimestamp == nil {
		run.DeletionTimestamp = new(metav1.Now())
	}
	return false, r.controller.runs.save(ctx, run)
}

// isLookedAfter says whether a follower will remove a run that is marked. It fails for a part that the run over all instances still needs:
// without the part, that would run for the instance again.
func (r *RunREST) isLookedAfter(ctx context.Context, run *v1alpha1.OperationRun) (bool, error) {
	provider := logicalcluster.From(run)
	if run.Spec.Parent == "" {
		op, err := r.controller.operations.Get(ctx, kinds.Key{Cluster: provider, Name: run.Spec.Operation})
		if errors.Is(err, kinds.ErrGone) {
			return false, nil
		}
		return err == nil && op.GetUID() == run.Spec.OperationUID, err
	}
	switch parent, err := r.controller.runs.get(ctx, provider, run.Spec.Parent); {
	case apierrors.IsNotFound(err):
		return false, nil
	case err != nil:
		return false, err
	case parent.DeletionTimestamp != nil:
		return true, nil
	case parent.Status.State.IsFinished():
		return false, nil
	}
	return false, apierrors.NewForbidden(r.controller.Runs.Main.DefaultQualifiedResource, run.Name,
		fmt.Errorf("it is part of a run that has not finished: to cancel that, delete operationrun/%s", run.Spec.Parent))
}
