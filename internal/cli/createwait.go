package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	watchtools "k8s.io/client-go/tools/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/progress"
)

// readyPoll is short for a person. Unlike a watch, polling needs only the right to get the instance.
const readyPoll = time.Second

var errStalled = errors.New("it is stalled")

// await returns the instance as it was last seen. If that is not ready, it prints what krop why would.
func (o createOptions) await(ctx context.Context, notes io.Writer, client dynamic.ResourceInterface, created *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	waiting, cancel := watchtools.ContextWithOptionalTimeout(ctx, o.timeout)
	defer cancel()
	last, err := pollUntilReady(waiting, client, created)
	if err == nil {
		return last, nil
	}
	if ctx.Err() == nil && (wait.Interrupted(err) || errors.Is(err, errStalled)) {
		defer progress.Pause(ctx)()
		if wait.Interrupted(err) {
			err = fmt.Errorf("timed out after %s", o.timeout)
		}
		name := created.GroupVersionKind().GroupKind().String() + "/" + created.GetName()
		err = errors.Join(err, explain(ctx, notes, o.kubectl, explaining{args: []string{name}, krop: o.krop}))
	}
	return last, fmt.Errorf("%s was created, but is not ready: %w", kindAndName(created), err)
}

// pollUntilReady outlasts an outage of krop or kcp.
func pollUntilReady(ctx context.Context, client dynamic.ResourceInterface, created *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	last, step := created, "Waiting for "+kindAndName(created)+": "
	err := wait.PollUntilContextCancel(ctx, readyPoll, true, func(ctx context.Context) (bool, error) {
		now, err := client.Get(ctx, created.GetName(), metav1.GetOptions{})
		switch {
		case apierrors.IsNotFound(err), err == nil && (now.GetUID() != created.GetUID() || now.GetDeletionTimestamp() != nil):
			return false, errors.New("it has been deleted")
		case apierrors.IsForbidden(err), apierrors.IsUnauthorized(err):
			return false, err
		case err != nil:
			progress.Step(ctx, step+plainLine(err.Error()))
			return false, nil
		}
		last = now
		ready := readyOf(now)
		if ready.Status == metav1.ConditionTrue {
			return true, nil
		}
		if conditionIn(now, v1alpha1.ConditionStalled).Status == metav1.ConditionTrue {
			return false, errStalled
		}
		progress.Step(ctx, step+plainLine(cmp.Or(ready.Message, ready.Reason, "it has no status yet")))
		return false, nil
	})
	return last, err
}
