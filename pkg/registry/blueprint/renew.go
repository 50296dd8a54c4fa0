package blueprint

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/meta"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

// renew compiles the blueprint again if its spec or a kind that it uses has changed, and stores the result as a new revision. If
// the blueprint doesn't compile, renew returns its present program and the error.
func (r *Reconciler) renew(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, compiled *Compiled, program *engine.Program, revisions []*v1alpha1.GraphRevision) (*engine.Program, []*v1alpha1.GraphRevision, error) {
	if compiled == nil {
		current, err := r.isCurrent(ctx, blueprint, program)
		if current || err != nil {
			return program, revisions, err
		}
		if compiled, err = r.Compiler.compileAt(ctx, kro.Admitted, logicalcluster.From(blueprint), blueprint); err != nil {
			return program, revisions, r.Compiler.withNewSubfields(ctx, blueprint, program, err)
		}
		if err := r.checkKindChange(ctx, blueprint, program, compiled.Program); err != nil {
			return program, revisions, err
		}
	}
	revisions, err := r.Revisions.Add(ctx, r.keyOf(blueprint), blueprint.Spec, compiled, revisions)
	if err != nil {
		return nil, nil, err
	}
	newest := history(revisions).newest()
	if program != nil && program.Revision == newest.Revision {
		return program, revisions, nil // the schema document has changed, but no kind that the blueprint uses
	}
	return asRevision(compiled.Program, newest), revisions, nil
}

// isCurrent says whether compiling the blueprint now would result in the program that it has.
func (r *Reconciler) isCurrent(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, program *engine.Program) (bool, error) {
	if program == nil || program.SpecHash != engine.SpecHash(blueprint.Spec) {
		return false, nil
	}
	workspace := program.Export.Cluster
	schemas, err := r.Compiler.schemasOf(ctx, workspace, blueprint)
	if err != nil {
		return false, err
	}
	_, changing := r.Changes.Changed(workspace, program.Kinds)
	unchanged, err := unchanged(schemas, program.Kinds, changing)
	if err != nil || !unchanged {
		return false, err
	}
	return r.Compiler.hasOrigins(ctx, program, schemas)
}

// Uses says whether a change of the group's kinds on a plane may change a blueprint's program; an empty group stands for all
// groups. The consumers' kinds are looked up on the provider's plane.
func (r *Reconciler) Uses(key v1alpha1.InstanceKey, target v1alpha1.Target, group string) bool {
	blueprint, err := r.cached(key)
	if err != nil || !meta.IsStatusConditionTrue(blueprint.Status.Conditions, v1alpha1.ConditionCompiled) {
		return true // any change may be what it waits for
	}
	served, ok := r.Catalog.Lookup(exportOf(blueprint))
	return !ok || served.Program == nil || served.Program.Kinds.On(target, group)
}
