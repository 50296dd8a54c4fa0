package workload

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// finding is a cause as far as a Pod's status shows it.
type finding struct {
	Cause
	// subject tells two findings with one summary apart. Said can't, since it changes with each try.
	subject string
	// suffix ends the summary, after what events add.
	suffix string

	// refine adds what events say. It is nil if the status says it all, which saves a call.
	refine func(finding, []corev1.Event) Cause
	// pod, container and since select the events.
	pod             types.UID
	container       string
	since           time.Time
	suspectedProbes string
}

// identity is the same for as long as a cause holds.
type identity struct{ summary, subject, revision string }

func (f finding) identityIn(child Child) identity {
	return identity{f.Summary + f.suffix, f.subject, child.revision}
}

// precedence puts first what may lead to the others.
var precedence = []string{
	v1alpha1.ReasonPodsRejected, v1alpha1.ReasonUnschedulable, v1alpha1.ReasonImageNotPulled, v1alpha1.ReasonContainerNotCreated,
	v1alpha1.ReasonOutOfMemory, v1alpha1.ReasonCrashing, v1alpha1.ReasonPodWaiting,
}

// mainCause keeps the earlier cause for as long as it holds, so that the status stays as it is. It reads the events of one Pod at most.
func (c Child) mainCause(ctx context.Context, at Reader, found []finding, earlier Cause) Cause {
	if len(found) == 0 {
		return Cause{}
	}
	f := c.mainFinding(found, earlier)
	cause := f.Cause
	if f.refine != nil {
		cause = f.refine(f, eventsOf(ctx, at, c.namespace, f))
	}
	cause.Summary += f.suffix
	cause.identity = f.identityIn(c)
	if cause.identity == earlier.identity && !cause.addsTo(earlier) {
		return earlier
	}
	return cause
}

// mainFinding stays with the earlier cause, unless that only waits while another Pod fails.
func (c Child) mainFinding(found []finding, earlier Cause) finding {
	first := slices.MinFunc(found, func(a, b finding) int {
		return cmp.Compare(slices.Index(precedence, a.Reason), slices.Index(precedence, b.Reason))
	})
	for _, f := range found {
		if f.identityIn(c) == earlier.identity && f.IsFailure() == first.IsFailure() {
			return f
		}
	}
	return first
}

// addsTo is true for the first event, and for one of another step. An event that has expired, or is only worded anew, changes nothing.
func (c Cause) addsTo(earlier Cause) bool {
	isKnown := earlier.hasEvent && c.Summary == earlier.Summary
	return c.hasEvent && !isKnown
}

// DiagnoseOwn returns the cause for a Deployment whose selector krop has chosen, so that no other workload has it. Without the right to
// list ReplicaSets, the newest Pod with these labels counts. earlier is the last result, which is also returned with an error.
func DiagnoseOwn(ctx context.Context, at Reader, deployment *unstructured.Unstructured, earlier Cause) (Cause, error) {
	child, hasPods := ChildOf(deployment)
	if !hasPods {
		return Cause{}, nil
	}
	found, err := newHost().findings(ctx, at, child)
	if apierrors.IsForbidden(err) {
		found, err = child.findingsOfNewest(ctx, at)
	}
	if err != nil {
		return earlier, err
	}
	return child.mainCause(ctx, at, found, earlier), nil
}

func (c Child) findingsOfNewest(ctx context.Context, at Reader) (found []finding, err error) {
	var newest time.Time
	err = c.eachCandidate(ctx, at, func(pod *corev1.Pod) error {
		if pod.DeletionTimestamp == nil && !pod.CreationTimestamp.Time.Before(newest) {
			newest, found = pod.CreationTimestamp.Time, findingsOf(pod)
		}
		return nil
	})
	return found, err
}
