package trial

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// cleanupTimeout bounds each part of the cleanup, so that a krop that hangs leaves time for deleting the workspaces.
const cleanupTimeout = time.Minute

func (t *trial) requestedWorkspaces() (all []*workspace) {
	for _, s := range t.sites {
		all = append(all, s.workspaces()...)
	}
	return slices.DeleteFunc(all, func(w *workspace) bool { return !w.mayExist })
}

// cleanUp goes on after a failure. Blueprints go first, while krop still reaches the children of their instances.
func (t *trial) cleanUp(ctx context.Context) setupcheck.Outcome {
	var withdrawing, deleting error
	for _, s := range t.sites {
		withdrawing = cmp.Or(withdrawing, s.withdraw(ctx), s.deleteLookalike(ctx))
	}
	workspaces := t.requestedWorkspaces()
	t.awaitScheduled(ctx, workspaces)
	for _, w := range workspaces {
		deleting = cmp.Or(deleting, t.deleteWorkspace(ctx, w))
	}
	selected := fmt.Sprintf("workspaces -l %s=%s in %s", labelTrial, t.id, t.Parent)
	if deleting != nil {
		return failed(deleting, "Run kubectl delete "+selected+".")
	}
	if withdrawing != nil {
		return failed(withdrawing, "Check that krop runs, and read its log. The deletion of the workspaces waits for it: run kubectl get "+selected+".")
	}
	count := v1alpha1.Count(len(workspaces), "workspace")
	if t.awaitGone(ctx, workspaces) != nil {
		// That is no fault: kcp can list a workspace of another shard for minutes after its content is gone.
		return setupcheck.Outcome{
			Result: setupcheck.OK, Message: "kcp has accepted the deletion of " + count,
			Warning: "It has not finished yet. To see what is left, run kubectl get " + selected + ".",
		}
	}
	return setupcheck.Outcome{Result: setupcheck.OK, Message: "kcp has deleted the trial's " + count}
}

// withdraw begins with the latest blueprint, which may compose an earlier one.
func (s *site) withdraw(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	for _, b := range slices.Backward(s.requested) {
		if err := s.await(ctx, func() error { return s.withdrawOne(ctx, b) }); err != nil {
			return err
		}
	}
	return nil
}

// awaitScheduled gives kcp time to finish what an interrupted trial has begun: it may never finalize a workspace that is deleted while
// it is being scheduled.
func (t *trial) awaitScheduled(ctx context.Context, workspaces []*workspace) {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	for _, w := range workspaces {
		_ = t.await(ctx, func() error { // one that stays unready is deleted anyway
			found, err := t.findOwn(ctx, w)
			if found == nil || found.Status.Phase == corev1alpha1.LogicalClusterPhaseReady {
				return err
			}
			return pending(fmt.Errorf("%s is not ready", w.path))
		})
	}
}

// deleteWorkspace deletes only a workspace with this trial's random id in its name and in its label. The UID keeps kcp from deleting
// another one that has taken the name since.
func (t *trial) deleteWorkspace(ctx context.Context, w *workspace) error {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	return t.await(ctx, func() error {
		found, err := t.findOwn(ctx, w)
		if found == nil {
			return err
		}
		return t.workspacesOfParent().named(w.name).Delete(ctx, &metav1.Preconditions{UID: &found.UID})
	})
}

// findOwn returns nil if the workspace is absent, or somebody else's.
func (t *trial) findOwn(ctx context.Context, w *workspace) (*workspaceObject, error) {
	found, err := get[workspaceObject](ctx, t.workspacesOfParent().named(w.name))
	switch {
	case err == nil && t.owns(found):
		return &found, nil
	case apierrors.IsNotFound(err):
		return nil, nil
	default:
		return nil, err
	}
}

func (t *trial) awaitGone(ctx context.Context, workspaces []*workspace) error {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	return t.await(ctx, func() error {
		for _, w := range workspaces {
			found, err := t.findOwn(ctx, w)
			if err != nil {
				return err
			}
			if found != nil {
				return pending(fmt.Errorf("%s still exists", w.path))
			}
		}
		return nil
	})
}
