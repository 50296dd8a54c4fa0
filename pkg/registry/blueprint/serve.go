package blueprint

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// serve uses the program for all new requests and for the controller. Which instances get its revision, the rollout says. Requests in
// progress continue with the earlier program.
func (r *Reconciler) serve(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, program *engine.Program) (*registry.Served, error) {
	if owner := r.Catalog.Expect(program.Export, program.Blueprint); owner != program.Blueprint {
		return nil, ownedBy(owner, program)
	}
	served, err := r.storageFor(ctx, program)
	if err != nil {
		return nil, fmt.Errorf("serving %s: %w", program.Export.Name, err)
	}
	if blueprint.DeletionTimestamp != nil { // new storage has an open gate
		if err := closeGate(ctx, served); err != nil {
			return nil, err
		}
	}
	served.Programs.SetRollout(rolloutOf(blueprint))
	r.Catalog.Set(served)
	return served, r.Controller.Serve(program.Export, served.Programs, served.Records)
}

// storageFor returns storage for the program's instances. It keeps the present store if the schema is the same.
func (r *Reconciler) storageFor(ctx context.Context, program *engine.Program) (*registry.Served, error) {
	last, programs := r.Catalog.Storage(program.Export), r.programs(program)
	present := last
	switch {
	case last == nil:
	case last.TeardownOnly:
		present = nil
	case last.Program == program:
		return last, nil
	default:
		programs = last.Programs.With(program)
	}
	built, err := r.Instances.Build(ctx, programs, present)
	if err == nil && last != nil && built.Records != last.Records {
		last.DestroyLater()
	}
	return built, err
}

// ownedBy returns a Conflict for a program whose export belongs to another blueprint, or is krop's own.
func ownedBy(owner string, program *engine.Program) error {
	cause := fmt.Errorf("APIExport %s of this workspace is published by blueprint %q", program.Export.Name, owner)
	if owner == "" {
		cause = fmt.Errorf("APIExport %s of this workspace is krop's own", program.Export.Name)
	}
	return apierrors.NewConflict(v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions").GroupResource(), program.Blueprint, cause)
}

// forget stops serving a blueprint that is no longer stored. Whoever deleted it has unpublished it.
func (r *Reconciler) forget(blueprint v1alpha1.InstanceKey) {
	for export, owner := range r.Catalog.ExportsIn(blueprint.Cluster) {
		if owner == blueprint.Name {
			r.stop(export)
		}
	}
}

func (r *Reconciler) stop(export v1alpha1.ExportKey) {
	storage := r.Catalog.Storage(export)
	r.Controller.Stop(export)
	r.summaries.forget(export)
	r.Catalog.Remove(export)
	if storage != nil {
		storage.DestroyLater()
	}
}
