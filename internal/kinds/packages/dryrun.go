package packages

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// checkTime is what the dry run of one blueprint may take. With less time left in the request, the controller's write is the only check.
	checkTime = 20 * time.Second
	// maxDryRuns is how many run at once. Most of one is waiting for kcp.
	maxDryRuns = 10
	// maxRereads is how often a dry run starts again because its object has changed.
	maxRereads = 3
)

// dryRun is the check of one item.
type dryRun struct {
	*item
	in *installation
	// live is nil if the object doesn't exist.
	live *unstructured.Unstructured
	// earlier are those of the items that would be written before it, and that it needs.
	earlier []*dryRun
	// isUnderway says that an earlier write has admitted this blueprint. A dry run would wait for its lock while it is being published.
	isUnderway bool

	change v1alpha1.ObjectChange
	// answer is nil unless the item has passed.
	answer *unstructured.Unstructured
	err    error

	mutex    sync.Mutex
	warnings []string
}

// AddWarning implements warning.Recorder.
func (r *dryRun) AddWarning(_, text string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.warnings = append(r.warnings, text)
}

// dryRunAll begins with Functions, so that the others can use new ones as if they were stored.
func (v *preview) dryRunAll(ctx context.Context, isDryRun bool) {
	in := v.own()
	var functions, others []*dryRun
	for _, run := range v.runs {
		if run.kind == kindFunction {
			functions = append(functions, run)
		} else {
			others = append(others, run)
		}
	}
	inner, cancel := context.WithCancel(in.asAuthor(ctx))
	defer cancel()
	if !isDryRun {
		inner = registry.OnlyChecking(inner)
	}
	if registry.AsksForChanges(ctx) {
		inner = registry.AskingForChanges(inner)
	}
	in.dryRunTogether(inner, functions)
	for _, run := range functions {
		if run.isNewFunction() {
			inner = in.AssumeFunction(inner, v1alpha1.FunctionKey{Cluster: in.cluster, Name: run.name}, run.callableSpec())
		}
	}
	in.dryRunTogether(inner, others)
}

// dryRunTogether leaves half of the workspace's queue for compilations to other requests.
func (in *installation) dryRunTogether(ctx context.Context, runs []*dryRun) {
	var group errgroup.Group
	group.SetLimit(max(1, min(maxDryRuns, in.Limits.Of(budget.CompilesWaiting)/2)))
	for _, run := range runs {
		group.Go(func() error {
			run.err = kinds.Recovering(ctx, "Package", func() error { return run.check(registry.WithAuthor(ctx, userOf(run.in.p.Status.Author))) })
			if errors.Is(run.err, kinds.ErrPanic) {
				run.err = apierrors.NewInternalError(errors.New("krop's log has the details"))
			}
			return nil
		})
	}
	_ = group.Wait() // each run has its own error
}

// check reads the object again after a failure: the controller may be writing it for another Package.
func (r *dryRun) check(ctx context.Context) error {
	for rereads := 0; ; rereads++ {
		failure := r.in.dryRunItem(ctx, r)
		if failure == nil || rereads == maxRereads {
			return failure
		}
		now, err := r.in.Installable[r.kind].Records.Get(ctx, v1alpha1.InstanceKey{Cluster: r.in.cluster, Name: r.name})
		if apierrors.IsNotFound(err) {
			now, err = nil, nil
		}
		if err != nil || isUnchanged(r.live, now) {
			return failure
		}
		if r.live = now; r.isWritten(now) {
			return nil
		}
	}
}

func (r *dryRun) isNewFunction() bool {
	return r.kind == kindFunction && (r.live == nil || r.live.GetDeletionTimestamp() != nil)
}

// callableSpec is nil unless a Function has passed its dry run, and has answered in it. An image only runs once its Function is stored.
func (r *dryRun) callableSpec() *v1alpha1.FunctionSpec {
	if r.answer == nil {
		return nil
	}
	f, err := v1alpha1.Decode[v1alpha1.Function](r.answer)
	if err != nil || !meta.IsStatusConditionTrue(f.Status.Conditions, v1alpha1.ConditionReady) {
		return nil
	}
	return &f.Spec
}

// dryRunItem sets the change and the answer. It returns no error that something which is still to come may resolve.
func (in *installation) dryRunItem(ctx context.Context, run *dryRun) error {
	live := run.live
	run.change = v1alpha1.ObjectChange{Kind: run.kind, Name: run.name, Action: v1alpha1.ActionCreate}
	if engine.IgnoresEdits(live) {
		run.postpone("it is checked once the one that is being deleted is gone")
		return nil
	}
	if live != nil {
		run.change.Action, run.change.Fields = v1alpha1.ActionUpdate, fieldChanges(live, run.over(live, in.p))
	}
	if known := in.live[run.objectKey]; known != nil && !run.hasContent(known) && !in.owns(run.objectKey) {
		run.change.Action = v1alpha1.ActionAdopt
	}
	if run.isUnderway {
		return nil
	}
	if timeLeft(ctx) < checkTime {
		run.postpone("there was no time to check it; the Package's status will have the result")
		return nil
	}
	if !registry.OnlyChecks(ctx) {
		ctx = warning.WithWarningRecorder(ctx, run)
	}
	answer, err := in.write(ctx, run.item, live, []string{metav1.DryRunAll})
	if isRejection(err) {
		return in.excuse(ctx, run, err)
	}
	silent := slices.IndexFunc(run.earlier, func(other *dryRun) bool { return other.isNewFunction() && other.callableSpec() == nil })
	if silent >= 0 && run.editsBlueprint() && (err == nil || apierrors.IsServiceUnavailable(err)) {
		run.postpone(fmt.Sprintf("it is checked once %s is installed and answers; the Package's status will have the result", run.earlier[silent]))
		return nil
	}
	if err != nil {
		return err
	}
	run.answer = answer
	if found, has, _ := unstructured.NestedMap(answer.Object, "status", v1alpha1.FieldChanges); has && live != nil {
		run.change.Instances, err = v1alpha1.Decode[v1alpha1.BlueprintChanges](&unstructured.Unstructured{Object: found})
	}
	return err
}

func (r *dryRun) editsBlueprint() bool {
	return r.kind == kindBlueprint && r.change.Action != v1alpha1.ActionCreate
}

// postpone says why the item's check is left to the controller.
func (r *dryRun) postpone(why string) {
	if r.change.Message = why; r.editsBlueprint() {
		r.change.Message = "krop could not look at what this does to existing instances and their data: " + why
	}
}

// excuse postpones an item that only waits for something, and otherwise returns its rejection.
func (in *installation) excuse(ctx context.Context, run *dryRun, rejection error) error {
	if needsConsent(rejection) || in.isInvalidOperation(run.item) {
		return rejection
	}
	if remedy := in.remedyOf(ctx, run.item, rejection); remedy != nil {
		run.postpone(remedy.message + ". Run there: " + remedy.command)
		return nil
	}
	for _, other := range slices.Backward(run.earlier) {
		if other.kind == kindBlueprint && apierrors.IsInvalid(rejection) { // any error may follow from a kind that is not there yet
			run.postpone(fmt.Sprintf("it is checked once %s is written; the Package's status will have the result", other))
			return nil
		}
	}
	return rejection
}

// isInvalidOperation says whether an item is an Operation that is wrong whatever the workspace has.
func (in *installation) isInvalidOperation(it *item) bool {
	if it.kind != kindOperation {
		return false
	}
	op, err := v1alpha1.Decode[v1alpha1.Operation](it.object)
	if err != nil {
		return true
	}
	_, errs := operationspec.Compile(op, in.Limits)
	return len(errs) > 0
}
