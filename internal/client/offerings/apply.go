package offerings

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/pkg/concurrent/retry"
)

// untilCached waits three seconds in all. kcp decides from caches who may bind, and forbids an export or a right that it has just stored.
var untilCached = wait.Backoff{Duration: 200 * time.Millisecond, Factor: 2, Steps: 5}

// Stored is the binding of a step, as kcp has answered.
type Stored struct {
	Binding *unstructured.Unstructured
	// Outcome is "created" or "configured".
	Outcome string
}

// Apply writes the bindings of a plan in order, and waits for each. It calls stored, which may be nil, before that wait.
//
// A need that fails only adds to the plan's warnings: the offering may be of use without it, and somebody else may bind it.
func (c *Client) Apply(ctx context.Context, plan *Plan, stored func(Step, Stored) error) error {
	needs, offering := plan.Steps[:len(plan.Steps)-1], plan.Steps[len(plan.Steps)-1]
	if len(needs) > 0 && offering.before.GetUID() == "" && c.options.DryRun == "" {
		// Nothing is granted for an offering that the user may not bind.
		trial := *c
		trial.options.DryRun = DryRunServer
		if _, err := trial.create(ctx, offering.wanted); err != nil {
			return err
		}
	}
	for _, need := range needs {
		if err := c.applyStep(ctx, need, stored); err != nil {
			plan.warnOfNeed(need.NeededBy, need.Export, err)
		}
	}
	return c.applyStep(ctx, offering, stored)
}

func (c *Client) applyStep(ctx context.Context, step Step, stored func(Step, Stored) error) error {
	written, outcome, err := c.store(ctx, step.before, step.wanted)
	if err != nil {
		return err
	}
	if step.isCreated {
		outcome = "created"
	}
	if stored != nil {
		err = stored(step, Stored{written, outcome})
	}
	if err != nil || c.options.DryRun != "" || c.options.Timeout == 0 {
		return err
	}
	return c.awaitUsable(ctx, step.Binding)
}

// create stores a new binding.
func (c *Client) create(ctx context.Context, binding *unstructured.Unstructured) (created *unstructured.Unstructured, err error) {
	err = retry.OnError(untilCached, apierrors.IsForbidden, func() (err error) {
		created, err = c.bindings.Create(ctx, binding, metav1.CreateOptions{DryRun: c.dryRunOption()})
		return err
	})
	if apierrors.IsAlreadyExists(err) { // Plan has seen none for this export
		return nil, fmt.Errorf("%w, for another export: choose a name for this one with --name", err)
	}
	return created, bindingOf(binding).export.withHint(err)
}

// withHint says how to name an export, if the error may come from its name. To those who may not read it, an absent export is forbidden.
func (e Name) withHint(err error) error {
	isIncomplete := e.Path == "" || !strings.Contains(e.Name, ".")
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) && isIncomplete {
		return fmt.Errorf("%w\nName the API as WORKSPACE:EXPORT, such as root:provider:databases.db.example.org. "+
			"WORKSPACE is the path of the provider's workspace, and EXPORT is the API's PLURAL.GROUP. krop catalog WORKSPACE lists the names", err)
	}
	return err
}

// dryRunOption is for requests.
func (c *Client) dryRunOption() []string {
	if c.options.DryRun == DryRunServer {
		return []string{metav1.DryRunAll}
	}
	return nil
}

// store writes the binding, and says what was done.
func (c *Client) store(ctx context.Context, stored, object *unstructured.Unstructured) (*unstructured.Unstructured, string, error) {
	withdrawn, err := c.withdraw(ctx, stored, object)
	if err != nil {
		return nil, "", err
	}
	dryRun := c.dryRunOption()
	isNew := object.GetUID() == ""
	switch {
	case c.options.DryRun == DryRunClient && isNew:
		return object, "created", nil
	case c.options.DryRun == DryRunClient, c.options.DryRun == DryRunServer && withdrawn: // kcp can only check the first of two steps
		return applicable(object), "configured", nil
	case isNew:
		written, err := c.create(ctx, object)
		return written, "created", err
	default:
		// A patch of the spec: kcp may write the status at any moment, and an update would conflict with that.
		patch, err := json.Marshal(map[string]any{"spec": object.Object["spec"]})
		if err != nil {
			return nil, "", err
		}
		written, err := c.bindings.Patch(ctx, object.GetName(), types.MergePatchType, patch, metav1.PatchOptions{DryRun: dryRun})
		return written, "configured", err
	}
}

// applicable is what a file has of a binding.
func applicable(object *unstructured.Unstructured) *unstructured.Unstructured {
	out := newBinding(object.GetName(), Name{})
	out.Object["spec"] = object.Object["spec"]
	return out
}
