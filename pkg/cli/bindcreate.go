package cli

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
)

// untilCached waits three seconds in all. kcp decides from caches who may bind, and forbids an export or a right that it has just stored.
var untilCached = wait.Backoff{Duration: 200 * time.Millisecond, Factor: 2, Steps: 5}

// create stores a new binding.
func (b *binder) create(ctx context.Context, binding *unstructured.Unstructured) (created *unstructured.Unstructured, err error) {
	err = retry.OnError(untilCached, apierrors.IsForbidden, func() (err error) {
		created, err = b.bindings.Create(ctx, binding, metav1.CreateOptions{DryRun: b.dryRunOption()})
		return err
	})
	if apierrors.IsAlreadyExists(err) { // find has seen none for this export
		return nil, fmt.Errorf("%w, for another export: choose a name for this one with --name", err)
	}
	return created, err
}
