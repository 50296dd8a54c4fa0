package gc

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/compose/namespacesetup"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// reconciler reconciles one instance, once, under the instance's lock. Each such reconciliation is called a pass.
type reconciler struct {
	controller      *InstanceController
	kind            *servedKind
	programs        *registry.Programs
	registry.Choice // the program that the instance is composed with
	instances       Instances
	key             v1alpha1.InstanceKey
	// background says that no event waits for the pass.
	background bool
	// unwanted says why nothing wants the instance any more; empty if it is wanted.
	unwanted v1alpha1.Cause
	// namespace is the UID of the instance's namespace, if the pass has checked that.
	namespace types.UID
	// providerLost says that krop no longer waits for the provider's workspace.
	providerLost bool
	// seen are the children as the pass has read them to try another revision.
	seen map[v1alpha1.ObjectKey]*unstructured.Unstructured
	// cached are those of them that were in the cache.
	cached sets.Set[v1alpha1.ObjectKey]
	// sparedDryRun says that this trial was without a dry run. needsDryRun is set once the write has failed after such a trial.
	sparedDryRun, needsDryRun bool
	// throttled are the objects whose changes are answered late.
	throttled []v1alpha1.ObjectKey
	// setupAge is compose.Request.SetupAge.
	setupAge time.Duration
}

// traced calls reconcile, with a span and the metrics of its phases.
func (r *reconciler) traced(ctx context.Context) (ended result, err error) {
	ctx, span := r.controller.config.Tracing.Tracer(tracer).Start(ctx, "reconcile", trace.WithAttributes(
		attribute.String("export", r.key.Export.String()), attribute.String("cluster", r.key.Cluster.String()),
		attribute.String("instance", klog.KRef(r.key.Namespace, r.key.Name).String())))
	defer span.End()
	ctx, phases := compose.StartPhases(ctx, compose.VerbReconcile, compose.PhasePlan)
	defer phases.End()
	return r.reconcile(plane.BeginWork(ctx))
}

// tracer is the name of krop's spans that belong to no request.
const tracer = "go.opendefense.cloud/krop"

// reconcile creates, updates and deletes the children of an instance as its blueprint says, and updates its status. If the instance
// is being deleted, it deletes all children. A Conflict means that somebody else has changed
// the instance meanwhile.
func (r *reconciler) reconcile(ctx context.Context) (result, error) {
	// Read the instance from etcd.
	r.seen, r.sparedDryRun, r.providerLost, r.namespace = nil, false, false, ""
	instance, err := r.instances.Get(ctx, r.key)
	if apierrors.IsNotFound(err) {
		r.kind.forgetKey(r.key)
		return resultGone, nil
	}
	if err != nil {
		return "", fmt.Errorf("reading the instance: %w", err)
	}
	r.kind.put(instance)
	indexedVersion := versionOf(instance)
	r.renewThrottled()

	// Check provider, binding and namespace. Without one of them, the instance is deleted or becomes an orphan.
	var known bool
	if r.unwanted, known = r.cause(ctx, instance); !known {
		return resultWaiting, nil
	}
	if r.unwanted != "" {
		return r.retire(ctx, instance)
	}
	if instance.GetDeletionTimestamp() == nil {
		if instance, err = r.recordNamespace(ctx, instance); err != nil {
			return "", err
		}
		if err := r.controller.config.Orphans.Forget(ctx, r.orphanID(instance)); err != nil {
			return "", err
		}
	}

	// Leave a paused instance as it is, apart from the marks and owners of its children.
	if why := r.whyPaused(instance); why != "" {
		return resultPaused, r.pause(ctx, instance, why)
	}
	if instance.GetDeletionTimestamp() != nil {
		if steps := composition(instance).BeforeDeletion; steps == nil || steps.Phase != v1alpha1.BeforeDeletionRunning {
			r.controller.workloads.Forget(r.key) // only the Pods of last steps matter now
		}
		return r.teardown(ctx, instance)
	}

	// A program that stands in for a blueprint that doesn't compile can only delete.
	if r.programs.Current().TeardownOnly {
		return resultPaused, nil
	}

	// Choose the revision of the blueprint, by the rollout, the claims, and what the instance's user wants.
	retry, err := r.chooseRevision(ctx, instance)
	if err != nil {
		return "", err
	}

	// Plan and apply. This also writes the inventory, before any child, and the status.
	request := r.request(instance)
	request.SparesDryRun = r.sparedDryRun
	applied, err := r.controller.config.Composer.Apply(ctx, request, r.instances)
	if errors.Is(err, compose.ErrNeedsDryRun) {
		r.needsDryRun = true
		return r.reconcile(ctx)
	}
	if err != nil {
		return "", err
	}
	r.controller.observed.addChildren(r.key, applied.Seen)
	r.kind.index.refers(instance.GetUID(), applied.Plan.References())
	if applied.Contested {
		r.controller.enqueueAfter(r.key, resync, compose.ContestMemory)
	}
	r.controller.enqueueAtTTL(r.key, applied)
	r.controller.trackWorkloads(r.key, applied)

	// Prune the children that the plan no longer wants, and write the status again if that has changed it.
	pruned, err := r.controller.config.Composer.Prune(ctx, r.request(applied.Instance), applied.Plan, r.instances)
	if err != nil {
		return "", err
	}
	if versionOf(pruned.Instance) != indexedVersion {
		r.kind.put(pruned.Instance)
	}
	left := composition(pruned.Instance)
	r.kind.enqueueWhenStable(r.key, pruned.Instance, left)
	r.checkLeft(pruned)
	r.kind.checkChildrenOf(pruned.Instance, left.Resources)

	// Ignore the events of what was written or read just now. What has to be tried again waits for the backoff.
	r.controller.observed.add(r.key, versionOf(pruned.Instance))
	if deletion.IsHeld(instance) && left.Hold == "" { // a rollout may have passed it
		r.controller.enqueue(r.key, resync)
	}
	if err := errors.Join(applied.Err, pruned.Err, retry); err != nil {
		return "", err
	}
	if hasDeleting(left) && left.Hold == "" {
		return resultWaiting, nil
	}

	// An instance that is ready on a new host leaves the previous one.
	if left.Move != nil && left.Hold == "" && engine.IsReady(pruned.Instance) {
		if moved, err := r.finishMove(ctx, pruned.Instance); moved == nil {
			return resultWaiting, err
		}
	}
	r.kind.index.settle(pruned.Instance)
	return resultSynced, nil
}

// enqueueAtTTL asks for the pass that is due without an event, as when the answer of the instance's pipeline has expired.
func (l *InstanceController) enqueueAtTTL(key v1alpha1.InstanceKey, applied *compose.Result) {
	if applied.Again > 0 {
		l.enqueueAfter(key, resync, wait.Jitter(applied.Again, delayJitter))
	}
}

// work takes keys from the queue until it is shut down.
func (l *InstanceController) work(ctx context.Context) {
	for {
		key, why, ok := l.queue.Get()
		if !ok {
			return
		}
		began := time.Now()
		ended, err := l.process(l.withSeats(ctx, key, why), key, why)
		l.finish(ctx, key, ended, err)
		l.queue.Done(key)
		observe(ended, began)
	}
}

// finish decides when the instance has its next pass without an event.
func (l *InstanceController) finish(ctx context.Context, key v1alpha1.InstanceKey, ended result, err error) {
	switch {
	case err != nil:
		l.enqueueAfter(key, resync, wait.Jitter(l.failures.When(key), delayJitter))
		loggerOf(ctx, key).V(2).Info("pass failed", "err", err)
	case ended == resultWaiting:
		l.failures.Forget(key)
		l.enqueueAfter(key, resync, wait.Jitter(l.rechecks.When(key), delayJitter))
	case ended == resultLocked, ended == resultEcho: // nothing was tried, so the backoff stays
	default:
		l.resetBackoff(key)
	}
}

// process reconciles an instance, unless krop has caused the events itself. An error or a panic concerns this instance only.
func (l *InstanceController) process(ctx context.Context, key v1alpha1.InstanceKey, why trigger) (ended result, err error) {
	kind := l.kind(key.Export)
	if kind == nil || !kind.owns(key.Cluster) {
		return resultGone, nil
	}
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	programs, instances := kind.serving()
	unlock, err := lock(ctx, instances, key)
	if err != nil {
		l.enqueueAfter(key, why, lockRetry)
		return resultLocked, nil
	}
	defer unlock()
	defer func() {
		if panicked := recover(); panicked != nil {
			ended, err = resultFailed, fmt.Errorf("panic: %v", panicked)
			loggerOf(ctx, key).Error(err, "pass panicked", "stack", string(debug.Stack()))
		}
	}()
	r := &reconciler{controller: l, kind: kind, programs: programs, instances: instances, key: key, background: why.background}
	if r.skipUnread(why) { // first, since even the check of labels reads the whole instance
		return resultEcho, nil
	}
	labelErr := r.updateLabels(ctx) // a failure keeps no child from being reconciled
	if l.observed.isEcho(key, why) {
		return resultEcho, labelErr
	}
	kind.index.unsettle(key)
	if !why.background { // an event may have removed the cause of a failure
		l.resetBackoff(key)
	}
	all := l.queue.DropDelayed(key, why)
	switch {
	case !all.always:
		r.setupAge = namespacesetup.AnyAge
	case all.background: // with an older check, a namespace would miss its turn in this period
		r.setupAge = l.slotTime()
	}
	for range maxConflicts {
		if ended, err = r.traced(ctx); !apierrors.IsConflict(err) {
			break
		}
	}
	if ended == resultPaused || r.unwanted != "" {
		l.workloads.Forget(key)
	}
	if err != nil {
		ended = resultFailed
	}
	return ended, errors.Join(err, labelErr)
}

func loggerOf(ctx context.Context, key v1alpha1.InstanceKey) klog.Logger {
	return klog.FromContext(ctx).WithValues("export", key.Export.String(), "cluster", key.Cluster, "instance", klog.KRef(key.Namespace, key.Name))
}

// lock only waits a short time: a request may hold the lock for long if a plane is slow.
func lock(ctx context.Context, instances Instances, key v1alpha1.InstanceKey) (unlock func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	return instances.Lock(ctx, key)
}

// updateLabels adds missing labels that kcp needs to show the instance to exports that claim its kind. They depend on the claims
// that the consumer has accepted. For other kinds, kcp's admission adds these labels, but it doesn't run for kinds that krop
// serves.
func (r *reconciler) updateLabels(ctx context.Context) error {
	if labelled, err := r.instances.Labelled(ctx, r.key); labelled || err != nil {
		return err
	}
	before, after, err := r.instances.Relabel(ctx, r.key)
	if err != nil || before == nil {
		return err
	}
	r.controller.config.Cache.Composed(before, after)
	if r.controller.observed.has(r.key, versionOf(before)) {
		r.controller.observed.add(r.key, versionOf(after))
	}
	return nil
}

// chooseRevision chooses the program to compose with. retry is an error because of which the instance could not get another revision.
func (r *reconciler) chooseRevision(ctx context.Context, instance *unstructured.Unstructured) (retry, err error) {
	loaded := len(r.programs.Loaded())
	r.Choice, err = r.programs.For(ctx, instance, true)
	if len(r.programs.Loaded()) != loaded {
		r.kind.watches.update.ask() // an earlier revision may refer to other resources
	}
	if err != nil {
		return nil, err
	}
	return r.tryRevision(ctx, instance)
}

func (r *reconciler) request(instance *unstructured.Unstructured) compose.Request {
	var unlisted []v1alpha1.ObjectKey
	for _, child := range r.controller.config.Orphans.ChildrenOf(instance.GetUID()) {
		if child.Cause == v1alpha1.CauseNotInInventory {
			unlisted = append(unlisted, candidateOfRecord(child).key())
		}
	}
	return compose.Request{
		Unlisted: unlisted, Outdated: r.isOfEarlierNamespace(instance), Throttled: r.throttled, Cached: r.cached, Causes: r.controller.workloads.Causes(r.key),
		Program: r.Program, Unaccepted: r.Unaccepted, Previous: r.Previous, Rejected: r.Rejected, Consumer: r.key.Cluster, Instance: instance, Stored: true,
		ProviderLost: r.providerLost,
		SetupAge:     r.setupAge,
		Seen:         r.seen, Version: func(child types.UID) string { return r.controller.observed.versionOf(r.key, child) },
		Reads: func(references []engine.Reference) {
			r.kind.index.willRefer(r.key, instance.GetUID(), references)
		},
	}
}
