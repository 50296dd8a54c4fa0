package blueprint

import (
	"context"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/registry"
)

// checkFaults rejects the faults that the newest revision lacks. A rollback passes. old is the stored blueprint; nil for a create.
func (w *write) checkFaults(ctx context.Context, old *unstructured.Unstructured, blueprint *v1alpha1.ResourceGraphDefinition, program *engine.Program) error {
	if old == nil || len(program.NewFaults(nil)) == 0 {
		return rejectFaults(program, nil)
	}
	revisions, err := w.Revisions.List(ctx, w.key)
	if err != nil {
		return registry.Unavailable("the revisions can't be read now", err)
	}
	switch {
	case len(revisions) == 0:
		return rejectFaults(program, nil)
	case history(revisions).isRollback(blueprint.Spec, program):
		return nil
	}
	stored, err := w.stores.compileRevision(ctx, revisions[len(revisions)-1])
	if err != nil {
		return registry.Unavailable("the newest revision can't be compiled now", err)
	}
	return rejectFaults(program, stored)
}

func rejectFaults(program, stored *engine.Program) error {
	if errs := program.NewFaults(stored); len(errs) > 0 {
		return invalid(program.Blueprint, errs)
	}
	return nil
}

// isRollback says whether an edit asks for one of the revisions.
func (h history) isRollback(spec v1alpha1.ResourceGraphDefinitionSpec, edited *engine.Program) bool {
	return slices.ContainsFunc(h, func(revision *v1alpha1.GraphRevision) bool {
		restored := engine.WithGraph(spec, revision.Spec.Graph)
		restored.Schema = spec.Schema // a rollback keeps added fields
		return engine.SpecHash(restored) == edited.SpecHash
	})
}

// setAcceptsOrders gives the condition only to a blueprint that takes none.
func (r *Reconciler) setAcceptsOrders(blueprint *v1alpha1.ResourceGraphDefinition) (changed bool) {
	served, ok := r.Catalog.Lookup(exportOf(blueprint))
	if !ok || served.Blueprint() != blueprint.Name {
		return false
	}
	leaks := served.Program.Leaks()
	if len(leaks) == 0 {
		return meta.RemoveStatusCondition(&blueprint.Status.Conditions, v1alpha1.ConditionAcceptsOrders)
	}
	return meta.SetStatusCondition(&blueprint.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionAcceptsOrders, Status: metav1.ConditionFalse, ObservedGeneration: blueprint.Generation,
		Reason: v1alpha1.ReasonConsumersNotApart, Message: engine.Truncated(leaks[0].Field + ": " + leaks[0].Message),
	})
}

// Leaks returns those of a revision, as this version of krop finds them. It reads only the stored schemas.
func (r *Revisions) Leaks(ctx context.Context, provider logicalcluster.Name, revision *v1alpha1.GraphRevision) ([]engine.Warning, error) {
	kinds, err := r.Kinds(ctx, revision)
	if err != nil {
		return nil, err
	}
	blueprint := &v1alpha1.ResourceGraphDefinition{Spec: revision.Spec.Graph}
	blueprint.Name = revision.Spec.Blueprint
	program, errs := kro.Revision.Compile(blueprint, v1alpha1.ExportKey{Cluster: provider}, kinds, kro.Limits{})
	return program.Leaks(), errs.ToAggregate()
}
