package operations

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// This file finds what would make runs fail. That keeps no trigger from starting one: it may be over before the run's last attempt.

// maxReviewPause is how soon krop finds that a right is back, at the latest. The pause doubles from maxPause.
const maxReviewPause = time.Minute

// access is what a session knows of krop's rights for its Operation. While all is well, they are not reviewed.
type access struct {
	// lost is empty if the last review has found nothing.
	lost string
	// reviewing is nil unless a review is under way. It is closed without a result if a plane hasn't answered.
	reviewing  chan string
	reviewedAt time.Time
	// reviewedWith is the blueprint of the last review.
	reviewedWith *engine.Program
	// isDoubted asks for a review, and failures counts those in a row that have not ended well.
	isDoubted bool
	failures  int
}

// doubt is called when a run has failed, or the spec or the blueprint has changed.
func (a *access) doubt() { a.isDoubted, a.failures = true, 0 }

// reviewAccess takes the result of the last review, and starts the next one if it is due. A plane that hangs delays no pass.
func (p *pass) reviewAccess(served *registry.Served) {
	select {
	case lost, isKnown := <-p.reviewing:
		if p.reviewing = nil; isKnown {
			p.lost = lost
		}
		if !isKnown || lost != "" {
			p.isDoubted, p.failures = true, p.failures+1
		}
	default:
	}
	if served != nil && served.Program != p.reviewedWith {
		p.reviewedWith = served.Program
		p.doubt()
	}
	if !p.isDoubted || p.reviewing != nil || p.now.Sub(p.reviewedAt).Abs() < doubled(maxPause, p.failures-1, maxReviewPause) {
		return
	}
	result, with := make(chan string, 1), p.executor
	p.reviewing, p.reviewedAt, p.isDoubted = result, p.now, false
	p.goroutines.Go(func() {
		defer p.loop.Wake()
		defer close(result)
		var lost string
		if recovering(p.running, func() (err error) { lost, err = with.lostAccess(p.running); return err }) == nil {
			result <- lost
		}
	})
}

// lostAccess repeats the checks of admission that are about the blueprint and about krop's own user.
func (e *executor) lostAccess(ctx context.Context) (_ string, err error) {
	a := &admission{Controller: e.Controller, op: e.op}
	if a.served, err = e.served(e.op.Operation); err != nil {
		return "", err
	}
	if a.served != nil {
		a.errs = operationspec.CheckAgainst(a.served.Program, e.op.Operation, e.op.Compiled)
	}
	if err = a.checkAccess(ctx); a.denial != nil {
		return a.denial.Error(), nil
	}
	if len(a.errs) > 0 {
		return a.errs.ToAggregate().Error(), nil
	}
	return "", err
}

// storedLoss keeps an Operation from being ready between a restart and the first review.
func storedLoss(op *v1alpha1.Operation) string {
	if ready := kinds.ReadyOf(op.Status.Conditions); ready.Reason == v1alpha1.ReasonNoAccess {
		return ready.Message
	}
	return ""
}

// unreadyFunction describes the first Function of the steps that is missing or has failed its probe.
func (p *pass) unreadyFunction(ctx context.Context) (string, error) {
	for _, step := range p.op.Spec.Steps {
		if why, err := p.whyUnready(ctx, p.StoredFunctions, "Function", step.Function); why != "" || err != nil {
			return why, err
		}
	}
	return "", nil
}

// unusableHost is the same for the Hosts that the spec names.
func (p *pass) unusableHost(ctx context.Context) (string, error) {
	for _, each := range p.op.uses() {
		if each.Host == "" {
			continue
		}
		if why, err := p.whyUnready(ctx, p.StoredHosts, "Host", each.Host); why != "" || err != nil {
			return why, err
		}
	}
	return "", nil
}

// withConditions is what Functions and Hosts have in common.
type withConditions struct {
	Status struct {
		Conditions []metav1.Condition `json:"conditions"`
	} `json:"status"`
}

func (p *pass) whyUnready(ctx context.Context, records *registry.Records, kind, name string) (string, error) {
	stored, err := records.GetCached(ctx, v1alpha1.InstanceKey{Cluster: p.op.provider, Name: name})
	if apierrors.IsNotFound(err) {
		return fmt.Sprintf("this workspace has no %s %q", kind, name), nil
	} else if err != nil {
		return "", err
	}
	object, err := v1alpha1.Decode[withConditions](stored)
	if err != nil {
		return "", err
	}
	if ready := kinds.ReadyOf(object.Status.Conditions); ready.Status == metav1.ConditionFalse {
		return fmt.Sprintf("the %s %q is not ready: %s", kind, name, ready.Message), nil
	}
	return "", nil
}
