package gc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// An orphan gets no plan, so what its inventory or its marks say of data may be out of date when it expires.

// reviewWithData is review, and also returns the instance with an inventory that knows all of its data.
func (r *reconciler) reviewWithData(ctx context.Context, instance *unstructured.Unstructured) (_ *unstructured.Unstructured, facts deletion.Facts, err error) {
	if instance, err = r.recordData(ctx, instance, nil); err != nil {
		return nil, facts, err
	}
	if facts, err = r.review(ctx, instance); err != nil || !facts.Expired || facts.Cause == v1alpha1.CauseOrphanDeleted {
		return instance, facts, err
	}
	observed, err := r.readUndeclared(ctx, instance)
	if err != nil || len(observed) == 0 {
		return instance, facts, err
	}
	if instance, err = r.recordData(ctx, instance, observed); err != nil {
		return nil, facts, err
	}
	facts, err = r.review(ctx, instance)
	return instance, facts, err
}

func (r *reconciler) recordData(ctx context.Context, instance *unstructured.Unstructured, observed engine.Observed) (*unstructured.Unstructured, error) {
	reviewed := composition(instance)
	before := slices.Clone(reviewed.Resources)
	r.ownProgram(ctx, instance).ReviewData(instance, reviewed.Resources, observed)
	// No rollout reaches an orphan, and the provider may have declared its data since.
	newest := slices.Clone(reviewed.Resources)
	r.programs.Current().ReviewData(instance, newest, observed)
	for i, row := range newest {
		fate.AddData(&reviewed.Resources[i], row)
	}
	if slices.EqualFunc(before, reviewed.Resources, func(a, b v1alpha1.ComposedResource) bool { return fate.InRow(a) == fate.InRow(b) }) {
		return instance, nil
	}
	next := instance.DeepCopy()
	if err := engine.SetComposition(next, reviewed); err != nil {
		return nil, err
	}
	return r.instances.Record(ctx, instance, next)
}

// readUndeclared reads the children that may have a sign of data by now, as far as krop could delete them.
func (r *reconciler) readUndeclared(ctx context.Context, instance *unstructured.Unstructured) (engine.Observed, error) {
	observed, planes := engine.Observed{}, r.controller.config.Planes.OnHost(r.key.Export.Host(engine.HostOf(instance)))
	for _, row := range inventory(instance) {
		isReachable := r.reaches(row.Target) && (r.unwanted != v1alpha1.CauseProviderAbsent || row.Target == v1alpha1.TargetHost)
		if row.HoldsData != v1alpha1.DataNone || !fate.InRow(row).Data.IsOpen() || !isReachable {
			continue
		}
		at, err := planes.For(ctx, row.Target, r.key.Export, r.key.Cluster)
		if err == nil {
			observed[row.Key()], _, err = at.Find(ctx, plane.Object{GVR: row.GVR(), Kind: row.Kind, Namespace: row.Namespace, Name: row.Name})
		}
		if err != nil && !plane.IsGone(err) && !errors.Is(err, plane.ErrHostGone) {
			return nil, fmt.Errorf("reading a child of an orphan: %w", err)
		}
	}
	return observed, nil
}

// classOf is for a child that no inventory lists.
func (s sweep) classOf(o orphanedChild) fate.Class {
	var node *engine.Node
	if s.kind != nil {
		program, _ := s.kind.current()
		node = program.NodeOf(o.live.GetLabels()[v1alpha1.LabelNode], o.key().GroupResource)
	}
	return fate.OfUnlisted(o.key(), node.Declared(), o.live, engine.IsNested(o.live))
}

// ownProgram is the instance's revision, which has the policies of its children. If that can't be loaded, the current one stands in, so
// that a deletion can finish. It never makes a row keep less.
func (r *reconciler) ownProgram(ctx context.Context, instance *unstructured.Unstructured) *engine.Program {
	current := r.programs.Current()
	if engine.RevisionOf(instance) == current.Revision {
		return current
	}
	choice, _ := r.programs.For(ctx, instance, false)
	return cmp.Or(choice.Program, current)
}

// checkLeft asks the sweep for a look at the children that a composer has taken out of the inventory. They have had no event.
func (r *reconciler) checkLeft(result *compose.Result) {
	for _, row := range result.Left {
		r.controller.addCandidate(r.kind.candidateOfRow(result.Instance, row))
	}
}
