package gc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// This file finds out whether what an instance depends on is still there: its provider, its binding and its namespace.

// cause says why the instance is no longer wanted; empty if it is. known is false for an orphan of which it can't be told now whether
// it still is one.
func (r *reconciler) cause(ctx context.Context, instance *unstructured.Unstructured) (cause v1alpha1.Cause, known bool) {
	ledger, binding := r.controller.config.Orphans, r.kind.index.bindingOf(instance.GetUID())
	record := ledger.Get(r.orphanID(instance))
	lackedNamespace := record != nil && (record.Spec.Cause == v1alpha1.CauseNamespaceAbsent || record.Spec.Cause == v1alpha1.CauseNamespaceReplaced)
	switch {
	case r.kind.abandoned.Load():
		return v1alpha1.CauseProviderDeleted, true
	case ledger.Get(orphan.ID{Export: r.key.Export}) != nil:
		return v1alpha1.CauseProviderAbsent, true
	case binding.cause != "":
		return binding.cause, true
	case instance.GetDeletionTimestamp() != nil:
		return "", true
	case record != nil && isAboutBinding(record.Spec.Cause) && !binding.known:
		return "", false
	case !lackedNamespace && !r.background && r.knowsNamespace(instance): // events are answered first
		return "", true
	}
	cause, err := r.checkNamespace(ctx, instance)
	return cause, err == nil || !lackedNamespace
}

func (r *reconciler) orphanID(instance *unstructured.Unstructured) orphan.ID {
	return orphan.ID{Export: r.key.Export, UID: instance.GetUID()}
}

// review returns the facts about an instance that is no longer wanted, and records it if it is an orphan.
func (r *reconciler) review(ctx context.Context, instance *unstructured.Unstructured) (deletion.Facts, error) {
	config := r.controller.config
	facts, err := config.Stored.OfInstance(ctx, r.key, instance)
	if err != nil {
		return facts, fmt.Errorf("reading nested instances: %w", err)
	}
	if r.unwanted == v1alpha1.CauseBindingDeleted && !facts.Protected && instance.GetDeletionTimestamp() == nil { // it may go at once
		if facts.Protected, err = config.Usages.Protects(ctx, instance); err != nil {
			return facts, err
		}
	}
	for _, child := range config.Orphans.ChildrenOf(instance.GetUID()) { // they would go with the instance
		if orphan.IsUnlisted(child) && child.Kept != "" {
			facts.Data, facts.HasDataOutside = v1alpha1.DataHeld, true
		}
	}
	facts.Cause, facts.BlueprintPaused, facts.InstancePaused = r.unwanted, config.IsPaused(r.key.Export), v1alpha1.PausedBy(instance) != ""
	facts.HasParent = compose.IsNestedInstance(instance)
	grace := config.OrphanGracePeriod
	switch r.unwanted {
	case v1alpha1.CauseProviderAbsent:
		grace, facts.Unproven = config.ProviderGracePeriod, !config.Kcp.HasLeft(ctx, r.key.Export.Cluster)
	case v1alpha1.CauseBindingAbsent:
		facts.Unproven = config.Bindings.IsOnEmptyShard(r.key.Cluster) || !config.Kcp.ProvesAbsence(ctx, r.key.Cluster)
	}
	if r.continuesDeletion(instance, facts) && r.unwanted != v1alpha1.CauseProviderAbsent {
		return facts, nil // it waits for nothing that is absent
	}
	spec := orphan.Of(r.key.Export, r.programs.Current().Blueprint)
	spec.Instance = orphanInstance(r.key, instance.GetUID())
	if record := config.Orphans.Get(r.orphanID(instance)); record != nil {
		r.controller.neighbours.recallPaths([]v1alpha1.OrphanSpec{record.Spec})
	}
	spec.Instance.Workspace = r.controller.neighbours.pathOf(r.key.Cluster).String()
	facts, left, err := config.Orphans.Review(ctx, spec, facts, grace)
	if left > 0 {
		r.controller.enqueueAfter(r.key, resync, left)
	}
	return facts, err
}

func orphanInstance(key v1alpha1.InstanceKey, uid types.UID) *v1alpha1.OrphanInstance {
	return &v1alpha1.OrphanInstance{Cluster: key.Cluster.String(), Namespace: key.Namespace, Name: key.Name, UID: uid}
}

// retire does what the rule says for an instance that is no longer wanted.
func (r *reconciler) retire(ctx context.Context, instance *unstructured.Unstructured) (result, error) {
	instance, facts, err := r.reviewWithData(ctx, instance)
	if err != nil {
		return "", err
	}
	r.providerLost = r.unwanted == v1alpha1.CauseProviderDeleted ||
		r.unwanted == v1alpha1.CauseProviderAbsent && (facts.Expired && !facts.Unproven || facts.Cause == v1alpha1.CauseOrphanDeleted)
	if r.continuesDeletion(instance, facts) && r.unwanted != v1alpha1.CauseProviderDeleted {
		facts.Cause = v1alpha1.CauseInstanceDeleted
	}
	if !deletion.Decide(facts).Removes() {
		return r.keep(ctx, instance, facts)
	}
	if instance.GetDeletionTimestamp() == nil {
		if instance, err = r.delete(ctx, instance, facts); err != nil {
			return "", err
		}
	}
	return r.teardown(ctx, instance)
}

// continuesDeletion says whether the instance is being deleted, and that goes on. Absence alone ends no pause, and krop doesn't give up
// the children in a workspace that may be on another shard.
func (r *reconciler) continuesDeletion(instance *unstructured.Unstructured, facts deletion.Facts) bool {
	isForced := r.unwanted == v1alpha1.CauseBindingDeleted || instance.GetAnnotations()[v1alpha1.AnnotationForceDelete] != ""
	return instance.GetDeletionTimestamp() != nil && (isForced || !facts.InstancePaused && !facts.Unproven)
}

// delete marks an instance as being deleted. This is stored before any child is deleted. So the deletion is completed even after a
// crash, or if the consumer binds the export again.
func (r *reconciler) delete(ctx context.Context, instance *unstructured.Unstructured, facts deletion.Facts) (*unstructured.Unstructured, error) {
	if err := r.confirm(ctx, facts); err != nil {
		return nil, err
	}
	err := deletion.Run(facts, func() error {
		if facts.Cause == v1alpha1.CauseOrphanDeleted { // somebody has named this very instance
			return r.instances.DeleteWithData(ctx, r.key, instance.GetUID())
		}
		return r.instances.DeleteExactly(ctx, r.key, instance.GetUID())
	})
	if err != nil {
		return nil, fmt.Errorf("deleting the instance: %w", err)
	}
	loggerOf(ctx, r.key).Info("instance deleted", "uid", instance.GetUID(), "reason", facts.Cause)
	deleted, err := r.instances.Get(ctx, r.key)
	if err != nil {
		return nil, fmt.Errorf("reading the deleted instance: %w", err)
	}
	return deleted, nil
}

var errUnconfirmed = errors.New("unconfirmed")

// confirm asks kcp again before anything of an orphan is deleted: what is known of its binding or provider may be a day old.
func (r *reconciler) confirm(ctx context.Context, facts deletion.Facts) error {
	config, confirmed := r.controller.config, true
	switch {
	case r.unwanted == v1alpha1.CauseProviderAbsent:
		confirmed = config.Kcp.IsAbsent(ctx, r.key.Export.Cluster)
	case isAboutBinding(r.unwanted) && facts.Cause == v1alpha1.CauseOrphanDeleted: // somebody has asked, so other shards may be down
		holders, unknown, _ := config.Bindings.LastingAmong(ctx, r.key.Export, sets.New(r.key.Cluster))
		_, holds := holders[r.key.Cluster]
		confirmed = !holds && len(unknown) == 0
	case isAboutBinding(r.unwanted) && (facts.Cause != v1alpha1.CauseBindingDeleted || facts.Expired):
		holders, known := config.Bindings.Holders(ctx, r.key.Export)
		confirmed = known && !holders.Has(r.key.Cluster)
	}
	if confirmed {
		return nil
	}
	r.kind.checkBinding(r.key.Cluster)
	return fmt.Errorf("%s: %w", r.unwanted, errUnconfirmed)
}

func isAboutBinding(cause v1alpha1.Cause) bool {
	return cause == v1alpha1.CauseBindingDeleted || cause == v1alpha1.CauseBindingAbsent || cause == v1alpha1.CauseBindingOrphaned
}

// keep leaves an orphan as it is. If it only stays for its data, its other children go when the grace period is over.
func (r *reconciler) keep(ctx context.Context, instance *unstructured.Unstructured, facts deletion.Facts) (_ result, err error) {
	if instance, err = r.expire(ctx, instance, facts); err != nil {
		return "", err
	}
	ended := resultOrphaned
	if r.unwanted == v1alpha1.CauseNamespaceAbsent || hasDeleting(composition(instance)) { // there is no event when a namespace is back
		ended = resultWaiting
	}
	return ended, r.report(ctx, instance, engine.SummarizeOrphaned(instance, r.unwanted))
}

func (r *reconciler) expire(ctx context.Context, instance *unstructured.Unstructured, facts deletion.Facts) (*unstructured.Unstructured, error) {
	children := slices.DeleteFunc(inventory(instance), func(row v1alpha1.ComposedResource) bool {
		return row.Name == "" || !r.reaches(row.Target) || !deletion.Decide(facts.With(fate.InRow(row))).Removes()
	})
	composer := r.controller.config.Composer
	if len(children) == 0 {
		return instance, nil
	}
	if err := r.confirm(ctx, facts); err != nil {
		return nil, err
	}
	r.Choice = registry.Choice{Program: r.programs.Current()} // its own revision isn't needed for this
	expired, err := composer.Expire(ctx, r.request(instance), children, facts, r.instances)
	if err != nil {
		return nil, err
	}
	return expired.Instance, expired.Err
}

// reaches is false for a plane that went with the binding or with the provider.
func (r *reconciler) reaches(target v1alpha1.Target) bool {
	switch target {
	case v1alpha1.TargetConsumer:
		return !r.providerLost && !isAboutBinding(r.unwanted)
	case v1alpha1.TargetProvider:
		return !r.providerLost
	default:
		return true
	}
}
