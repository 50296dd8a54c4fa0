package cli

import (
	"context"
	"fmt"
	"strings"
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
	return created, bindingOf(binding).export.withHint(err)
}

// withHint says how to name an export, if the error may come from its name. To those who may not read it, an absent export is forbidden.
func (e exportName) withHint(err error) error {
	isIncomplete := e.Path == "" || !strings.Contains(e.Name, ".")
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) && isIncomplete {
		return fmt.Errorf("%w\nName the API as WORKSPACE:EXPORT, such as root:provider:databases.db.example.org. "+
			"WORKSPACE is the path of the provider's workspace, and EXPORT is the API's PLURAL.GROUP", err)
	}
	return err
}
