package compose

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// Prune deletes the children that are in the inventory of a stored instance and no longer in its plan. Those whose data nobody has
// asked to delete stay as orphans. The plan must be made from this version of the instance, such as the plan of Apply.
//
// Prune stores the inventory before it deletes anything. If somebody has changed the instance meanwhile, that fails with a
// Conflict, and nothing is deleted.
func (c *Composer) Prune(ctx context.Context, request Request, plan *engine.Plan, statuses StatusWriter) (*Result, error) {
	composition, err := engine.CompositionOf(request.Instance)
	if err != nil {
		return nil, err
	}
	if len(engine.Stale(plan, composition.Resources)) == 0 || composition.Hold != "" {
		return &Result{Instance: request.Instance.DeepCopy(), Plan: plan}, nil
	}
	ctx = Enter(ctx, PhaseDelete)
	request.Program.ReviewData(request.Instance, composition.Resources, nil)
	deletion.NeedsOf(request.Program).NoteReleases(composition.Resources, engine.Stale(plan, composition.Resources))
	fate.NoteReleases(composition.Resources, engine.Stale(plan, composition.Resources))
	stale := engine.Stale(plan, composition.Resources)
	for i := range stale {
		stale[i] = dropped(plan, stale[i])
		fate.YieldToParent(&stale[i], request.Instance)
	}
	r := c.pruner(request, composition.Resources)
	if err := r.gather(ctx, stale, deletion.Facts{Protected: deletion.IsProtected(request.Instance)}); err != nil {
		return nil, err
	}
	going, staying := r.split(stale)
	composition.Resources = replaced(composition.Resources, slices.Concat(going, staying))
	stored, err := recordComposition(ctx, statuses, request.Instance, composition)
	if err != nil {
		return nil, err
	}
	inventory := r.keep(ctx, composition.Resources, staying, statuses)
	left, failure := r.inOrder(ctx, inventory, going, request.Program.Removable)
	// In the plan's order; a node without children gets a row that says why. A row that is left may say more than the plan knows.
	composition.Resources = keepMessages(replaced(engine.Rows(plan, left), left), composition.Resources)
	recorded, err := recordStatus(ctx, statuses, stored, c.evaluated(request, plan, composition))
	if err != nil {
		return nil, err
	}
	result := &Result{Instance: recorded, Plan: plan, Left: r.spared, Err: failure}
	if failure != nil {
		result.Warnings = []string{failure.Error()}
	}
	return result, nil
}

// Expire deletes those of the given children of an orphaned instance that the rule doesn't keep. facts are those of the instance.
func (c *Composer) Expire(ctx context.Context, request Request, children []v1alpha1.ComposedResource, facts deletion.Facts, statuses StatusWriter) (*Result, error) {
	composition, err := engine.CompositionOf(request.Instance)
	if err != nil {
		return nil, err
	}
	children = slices.Clone(children)
	deletion.NeedsOf(request.Program).NoteReleases(children, children)
	r := c.pruner(request, composition.Resources)
	if err := r.gather(ctx, children, facts); err != nil {
		return nil, err
	}
	going, _ := r.split(children)
	for i := range going {
		fate.EndCause(&going[i]) // it ends with the absence
	}
	composition.Resources = replaced(composition.Resources, going)
	stored, err := recordComposition(ctx, statuses, request.Instance, composition)
	if err != nil {
		return nil, err
	}
	left, failure := r.inOrder(Enter(ctx, PhaseDelete), composition.Resources, going, engine.TeardownWave)
	composition.Resources = keepMessages(left, composition.Resources)
	recorded, err := recordComposition(ctx, statuses, stored, composition)
	return &Result{Instance: recorded, Err: failure}, err
}

// pruner is a remover for children that have no successor, so that data may still need them.
func (c *Composer) pruner(request Request, inventory []v1alpha1.ComposedResource) *remover {
	return &remover{composer: c, request: request, inventory: inventory, family: deletion.Family{Needs: deletion.NeedsOf(request.Program)}}
}

// replaced is the inventory with newer versions of some rows.
func replaced(inventory, newer []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	known, out := byChild(newer), slices.Clone(inventory)
	for i := range out {
		if row, is := known[childOf(out[i])]; is {
			out[i] = row
		}
	}
	return out
}

// recordComposition stores an inventory. It fails with a Conflict if the instance has changed, even if the inventory is the same.
func recordComposition(ctx context.Context, statuses StatusWriter, stored *unstructured.Unstructured, composition v1alpha1.Composition) (*unstructured.Unstructured, error) {
	next := stored.DeepCopy()
	if err := engine.SetComposition(next, composition); err != nil {
		return nil, err
	}
	recorded, err := statuses.Record(ctx, stored, next)
	if err != nil {
		return nil, fmt.Errorf("recording the inventory: %w", err)
	}
	return recorded, nil
}
