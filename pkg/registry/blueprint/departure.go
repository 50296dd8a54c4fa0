package blueprint

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// followWorkspace deletes a blueprint whose workspace is being deleted, and makes one an orphan whose workspace is absent. Both
// are noticed by a failure to bring the blueprint into its state, which is returned while the blueprint stays.
func (r *Reconciler) followWorkspace(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, failure error) error {
	key := r.keyOf(blueprint)
	switch {
	case failure == nil:
	case blueprint.DeletionTimestamp == nil && r.Publisher.IsEnding(ctx, key.Cluster): // otherwise Reconcile has asked already
		return r.withdrawWithWorkspace(ctx, key)
	case r.Publisher.IsAbsent(ctx, key.Cluster):
		if gone, err := r.keepOrphan(ctx, blueprint); gone || err != nil {
			return err
		}
		return failure
	case !r.hasReturned(ctx, blueprint):
		return failure
	}
	return cmp.Or(r.forgetAbsence(ctx, blueprint), failure)
}

// hasReturned says whether the provider of an orphaned blueprint has bound krop's API again. isAbsent is also false if a read fails.
func (r *Reconciler) hasReturned(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) bool {
	if r.Orphans.Get(orphan.IDOf(recordOf(blueprint))) == nil {
		return false
	}
	providers, known := r.Consumers.Holders(ctx, r.Export)
	return known && providers.Has(logicalcluster.From(blueprint))
}

// recordOf begins the Orphan of a blueprint. One that was never published stands for no export, which may be another one's.
func recordOf(blueprint *v1alpha1.ResourceGraphDefinition) v1alpha1.OrphanSpec {
	export := exportOf(blueprint)
	if !wasPublished(blueprint) {
		export.Name = "unpublished." + string(blueprint.UID)
	}
	return orphan.Of(export, blueprint.Name)
}

// forgetAbsence also removes a record from before the blueprint was published.
func (r *Reconciler) forgetAbsence(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) error {
	unpublished := &v1alpha1.ResourceGraphDefinition{ObjectMeta: blueprint.ObjectMeta}
	return errors.Join(r.Orphans.Forget(ctx, orphan.IDOf(recordOf(blueprint))), r.Orphans.Forget(ctx, orphan.IDOf(recordOf(unpublished))))
}

// keepOrphan records that the blueprint's provider is absent. The controller of instances follows that record. The blueprint goes
// after the grace period, once no instance is left.
func (r *Reconciler) keepOrphan(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (gone bool, err error) {
	facts := deletion.Facts{Cause: v1alpha1.CauseProviderAbsent, Data: v1alpha1.DataNone, BlueprintPaused: v1alpha1.PausedBy(blueprint) != ""}
	facts.Unproven = !r.Publisher.HasLeft(ctx, logicalcluster.From(blueprint))
	if wasPublished(blueprint) {
		instances, err := r.instancesOf(ctx, blueprint)
		if err != nil {
			return false, err
		}
		facts.NotEmpty = len(instances) > 0
	}
	if blueprint.DeletionTimestamp != nil && !facts.NotEmpty && !facts.Unproven {
		facts.Cause, facts.BlueprintPaused = v1alpha1.CauseBlueprintDeleted, false
	}
	if facts, _, err = r.Orphans.Review(ctx, recordOf(blueprint), facts, r.GracePeriod); err != nil {
		return false, err
	}
	if facts.NotEmpty {
		served, err := r.reconciled(ctx, blueprint)
		if err != nil || served == nil || !facts.Expired {
			return false, err
		}
		return false, dropFinalizers(ctx, served)
	}
	if !deletion.Decide(facts).Removes() {
		return false, nil
	}
	key := r.keyOf(blueprint)
	deleted, err := r.deleteLost(ctx, key, facts)
	if err != nil {
		return false, err
	}
	klog.FromContext(ctx).Info("blueprint deleted", "cluster", key.Cluster, "blueprint", key.Name, "reason", facts.Cause)
	r.forget(key)
	return true, r.release(ctx, deleted)
}

// withdrawWithWorkspace deletes a blueprint with all of its instances.
func (r *Reconciler) withdrawWithWorkspace(ctx context.Context, key v1alpha1.InstanceKey) error {
	blueprint, err := r.deleteLost(ctx, key, deletion.Facts{Cause: v1alpha1.CauseProviderDeleted})
	if err != nil {
		return err
	}
	if err := r.abandonInstances(ctx, blueprint); err != nil { // first, while nothing is deleted yet
		return err
	}
	v1alpha1.Annotate(blueprint, v1alpha1.AnnotationForceDelete, "true")
	return r.withdraw(ctx, blueprint)
}

// deleteLost asks for the deletion of a blueprint whose workspace is lost. The result has no finalizers: whoever has set others can't
// reach the blueprint any more to take them off.
func (r *Reconciler) deleteLost(ctx context.Context, key v1alpha1.InstanceKey, facts deletion.Facts) (*v1alpha1.ResourceGraphDefinition, error) {
	if err := deletion.Run(facts, func() error { return r.records.Delete(ctx, key) }); err != nil {
		return nil, err
	}
	blueprint, err := r.get(ctx, key)
	if err != nil {
		return nil, err
	}
	blueprint.Finalizers = nil
	return blueprint, nil
}

// abandonInstances has the controller delete the instances, and leave the children in consumers' workspaces to the deletion of the
// consumers' bindings.
func (r *Reconciler) abandonInstances(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) error {
	served, err := r.reconciled(ctx, blueprint)
	if err != nil || served == nil {
		return err
	}
	r.Controller.Abandon(served.Export)
	return dropFinalizers(ctx, served)
}

// reconciled is storageOf, and makes sure that the controller has the instances, even if the blueprint doesn't compile.
func (r *Reconciler) reconciled(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (*registry.Served, error) {
	served, err := r.storageOf(ctx, blueprint)
	if err != nil || served == nil {
		return nil, err
	}
	return served, r.Controller.Serve(served.Export, served.Programs, served.Records)
}

// dropFinalizers removes others' finalizers from instances that krop has let go, since nobody can reach these instances any more.
func dropFinalizers(ctx context.Context, served *registry.Served) error {
	instances, err := served.Records.List(ctx)
	for i := range instances {
		instance := &instances[i]
		if instance.GetDeletionTimestamp() != nil && !slices.Contains(instance.GetFinalizers(), v1alpha1.Finalizer) {
			instance.SetFinalizers(nil)
			err = errors.Join(err, served.Records.Finalize(ctx, instance))
		}
	}
	return err
}
