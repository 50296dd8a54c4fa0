package operations

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

// This file finds what would make runs fail. That keeps no trigger from starting one: it may be over before the run's last attempt.

// accessPeriod is how often krop's rights are reviewed. While one is missing, and after a failed run, that is maxPause.
const accessPeriod = time.Minute

// access is what a session knows of krop's rights for its Operation.
type access struct {
	// lost is empty if the last review has found nothing.
	lost string
	// reviewing is nil unless a review is under way. It is closed without a result if a plane hasn't answered.
	reviewing  chan string
	reviewedAt time.Time
	// isDoubted says that a run has failed or the spec has changed since.
	isDoubted bool
}

// reviewAccess takes the result of the last review, and starts the next one if it is due. A plane that hangs delays no pass.
func (p *pass) reviewAccess() {
	select {
	case lost, isKnown := <-p.reviewing:
		if p.reviewing = nil; isKnown {
			p.lost = lost
		}
	default:
	}
	period := accessPeriod
	if p.lost != "" || p.isDoubted {
		period = maxPause
	}
	if p.reviewing != nil || p.now.Sub(p.reviewedAt).Abs() < period {
		return
	}
	result, with := make(chan string, 1), p.executor
	p.reviewing, p.reviewedAt, p.isDoubted = result, p.now, false
	p.goroutines.Go(func() {
		defer p.wake()
		defer close(result)
		if lost, err := with.lostAccess(p.running); err == nil {
			result <- lost
		}
	})
}

// lostAccess repeats the checks of admission that are about krop's own user.
func (e *executor) lostAccess(ctx context.Context) (_ string, err error) {
	a := &admission{Controller: e.Controller, op: e.op}
	if a.served, err = e.served(e.op.Operation); err != nil {
		return "", err
	}
	err = a.checkAccess(ctx)
	if missing, is := errors.AsType[*registry.MissingRightsError](err); is {
		_, why, _ := strings.Cut(missing.Error(), " is forbidden: ")
		return why, nil
	}
	if len(a.errs) > 0 {
		return a.errs.ToAggregate().Error(), nil
	}
	return "", err
}

// storedLoss keeps an Operation from being ready between a restart and the first review.
func storedLoss(op *v1alpha1.Operation) string {
	if ready := meta.FindStatusCondition(op.Status.Conditions, v1alpha1.ConditionReady); ready != nil && ready.Reason == v1alpha1.ReasonNoAccess {
		return ready.Message
	}
	return ""
}

// unreadyFunction describes the first Function of the steps that is missing or has failed its probe.
func (p *pass) unreadyFunction(ctx context.Context) (string, error) {
	for _, step := range p.op.Spec.Steps {
		stored, err := p.StoredFunctions.Get(ctx, v1alpha1.InstanceKey{Cluster: p.op.provider, Name: step.Function})
		if apierrors.IsNotFound(err) {
			return fmt.Sprintf("this workspace has no Function %q", step.Function), nil
		} else if err != nil {
			return "", err
		}
		f, err := ownkind.Decode[v1alpha1.Function](stored)
		if err != nil {
			return "", err
		}
		if ready := meta.FindStatusCondition(f.Status.Conditions, v1alpha1.ConditionReady); ready != nil && ready.Status == metav1.ConditionFalse {
			return fmt.Sprintf("the Function %q is not ready: %s", step.Function, ready.Message), nil
		}
	}
	return "", nil
}
