package compose

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// attributeToUpdate notes the cause in the rows that an update drops or changes. It also plans the instance as it was, with the same
// objects: what that plan does too is not the update's doing.
func (p *preflight) attributeToUpdate(ctx context.Context, plan *engine.Plan) {
	if !p.scope.mode.isUpdate {
		return
	}
	if !slices.ContainsFunc(p.inventory.rows, func(row v1alpha1.ComposedResource) bool { return row.Name != "" && mayLoseData(plan, row) }) {
		return
	}
	earlier := p.planBefore(ctx)
	if earlier == nil { // then data stays, as if nobody had asked
		return
	}
	for i, row := range p.inventory.rows {
		if row.Name == "" || !mayLoseData(plan, row) {
			continue
		}
		state := p.inventory.child(row.Key())
		update := fate.Update{
			By: p.scope.request.causeOfUpdate(), Before: earlier.DemandFor(row), After: plan.DemandFor(row),
			Destructive: state.replaces || p.storesRequestIn(row), Kept: row.DeletionPolicy.Keeps() && row.HoldsData != v1alpha1.DataNone,
			HashBefore: plannedHash(earlier, row), HashAfter: plannedHash(plan, row),
		}
		if state.live != nil {
			update.HashLive = hashOf(state.live)
		}
		fate.AfterUpdate(&p.inventory.rows[i], update)
	}
	p.planner.attributeToDependencies(plan)
}

// storesRequestIn says whether the dry run of a nested instance has shown a loss, or another outside name. Only then does the update pass
// on a request: the real write may find more than the dry run could, and nobody has consented to that.
func (p *preflight) storesRequestIn(row v1alpha1.ComposedResource) bool {
	state, tried := p.inventory.child(row.Key()), p.inventory.observed[row.Key()]
	if !row.Nested || state.live == nil || tried == nil {
		return false
	}
	before, _ := engine.CompositionOf(state.live) // krop has written both
	after, _ := engine.CompositionOf(tried)
	stored := byChild(before.Resources)
	return state.asked != "" || slices.ContainsFunc(after.Resources, func(inner v1alpha1.ComposedResource) bool {
		return fate.HasNewRequest(stored[childOf(inner)], inner)
	})
}

// sideEffects warns of the children that an update makes orphans of.
func (p *preflight) sideEffects(rows []v1alpha1.ComposedResource) (warnings []string) {
	kept := map[v1alpha1.Cause][]string{}
	for _, row := range rows {
		if row.State == v1alpha1.StateOrphaned && !fate.IsLeaving(*p.inventory.row(row.Key())) {
			kept[row.Cause] = append(kept[row.Cause], engine.Describe(row))
		}
	}
	warn := func(cause v1alpha1.Cause, text string) {
		if children := kept[cause]; len(children) > 0 {
			warnings = append(warnings, text+": "+engine.Truncated(strings.Join(children, ", ")))
		}
	}
	warn(v1alpha1.CauseDependencyExcluded, "the change switches off a resource that children with data read. They are kept as orphans, and are not updated until you undo it")
	warn(v1alpha1.CauseNoConsent, "children with data leave the instance, and no consent can cover that. They are kept as orphans")
	warn(v1alpha1.CauseReferenceChanged, "children with data leave the instance, and krop can't tell that this change asks for it. They are kept as orphans")
	return warnings
}

// mayLoseData says whether following the plan may delete the row's child, or something that belongs to it.
func mayLoseData(plan *engine.Plan, row v1alpha1.ComposedResource) bool {
	return row.Nested || mayReplaceData(plan, row) || plan.DemandFor(row) != fate.Wanted
}

// checkReplacements asks the rule about all children that dry runs have found to be replaced. It warns of the data that goes with them.
func (p *preflight) checkReplacements(ctx context.Context, plan *engine.Plan) (findings []rejection.Finding, warnings []string) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		for _, child := range node.Children {
			state, row := p.inventory.child(child.Key), p.inventory.row(child.Key)
			if !state.replaces || state.live == nil {
				continue
			}
			if row == nil { // it is taken back
				rows := engine.Rows(plan, p.inventory.rows)
				row = &rows[slices.IndexFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.Key() == child.Key })]
			}
			switch r, err := p.writer.replacer(ctx, node, *row, state.live, hashOf(child.Object)); {
			case err != nil:
				findings = append(findings, p.inventory.withWaysOut(rejection.Finding{Node: node, Key: child.Key, Err: err}))
			case r.facts(*row, nil).Data != v1alpha1.DataNone:
				warnings = append(warnings, p.describeReplacement(ctx, node, child.Key, state.live))
			}
		}
	}
	return findings, warnings
}

// CopyCauses gives the inventory of a paused instance, which otherwise stays as it is, the causes and the counter that Preflight has found.
func CopyCauses(paused, checked *unstructured.Unstructured) error {
	to, err := engine.CompositionOf(paused)
	if err != nil || len(to.Resources) == 0 {
		return err
	}
	from, err := engine.CompositionOf(checked)
	if err != nil {
		return err
	}
	to.Counter, to.Hold = from.Counter, from.Hold
	copyCauses(to.Resources, from.Resources)
	return engine.SetComposition(paused, to)
}

func copyCauses(to, from []v1alpha1.ComposedResource) {
	found := byChild(from)
	for i, row := range to {
		fate.Postpone(&to[i], found[childOf(row)])
	}
}
