package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// guardNames keeps the instance from names of other consumers, and reserves its own unless dryRun is set. Children that name a
// taken one fail. It returns true if the plan has, or would read, such a Secret: then it must be dropped, and the next one lacks it.
func (p *planner) guardNames(ctx context.Context, plan *engine.Plan, dryRun bool) (isOutdated bool) {
	if p.scope.composer.Reservations == nil {
		return false
	}
	for _, state := range p.inventory.children {
		if nameguard.IsRefusal(state.err) {
			state.err = nil // this plan may have another name
		}
	}
	guard := nameguard.Guard{
		Store: p.scope.composer.Reservations, PlaneOf: p.scope.wholePlane, Instance: p.scope.request.subject(),
		Plan: plan, DryRun: dryRun, Memory: &p.checkedNames, Root: rootOf(p.scope.request.Instance), Writes: !p.scope.mode.checksOnly,
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		for _, key := range node.GuardedSecrets {
			if cached := p.inventory.cached(); len(cached) > 0 && !guard.IsSettled(ctx, key, p.inventory.seen()) {
				p.reader.confirm(ctx, cached)
				return true
			}
			refused, err := guard.CheckSecret(ctx, node, key, p.inventory.seen())
			for _, child := range refused {
				p.inventory.child(child).refuse(err)
			}
			if err != nil && node.Reference != nil && node.Reference.Object() == key && node.Unreadable == "" {
				reason := p.scope.composer.report(ctx, p.scope.request, rejection.Finding{Node: node, Key: key, Err: err}).Message
				p.reader.references[node.Reference.Key()], p.reader.unreadable[node.Reference.Key()] = engine.ReadResult{Failure: reason}, err
				isOutdated = true
			}
		}
	}
	if isOutdated {
		return true
	}
	return p.guardChildren(ctx, guard)
}

// guardChildren is guardChild for all of a plan.
func (p *planner) guardChildren(ctx context.Context, guard nameguard.Guard) (isOutdated bool) {
	if !slices.ContainsFunc(guard.Plan.Nodes, func(node engine.NodePlan) bool { return guard.Covers(&node) }) {
		return false
	}
	// A name that a child has is never refused. The resync reads children live, and finds those who have begun to share it.
	if !nameguard.SharesExternal(p.scope.request.origin()) {
		guard.Resting = p.inventory.cached()
	}
	guard.Passed, guard.Since = p.scope.composer.passed, p.reader.caching.baseline
	// A client's write has reserved its names in Preflight, after it had confirmed their inputs.
	guard.IsUnconfirmed = !p.scope.mode.checksOnly && !p.scope.mode.isWrite && len(p.reader.unconfirmed()) > 0
	for i := range guard.Plan.Nodes {
		node := &guard.Plan.Nodes[i]
		if !guard.Covers(node) {
			continue
		}
		for _, child := range node.Children {
			isOutdated = p.guardChild(ctx, guard, node, child) || isOutdated
			// A request that has lost a race for one name must not take the next from the winner.
			if p.scope.mode.checksOnly && nameguard.IsRefusal(p.inventory.child(child.Key).err) {
				guard.DryRun = true
			}
		}
	}
	return isOutdated
}

// guardChild fails a child that leads to something of another consumer. It returns true if it has read objects that the plan lacks.
func (p *planner) guardChild(ctx context.Context, guard nameguard.Guard, node *engine.NodePlan, child engine.Child) (isOutdated bool) {
	state := p.inventory.child(child.Key)
	hasFailed := state.err != nil && state.rejected == ""
	isInTheWay := state.foreign != nil && !p.ownership.adoptable(p.inventory.attemptOf(node, child))
	if hasFailed || isInTheWay {
		return false // it is not written anyway
	}
	// Preflight decides after its dry runs, when it knows who has asked.
	if rename := p.unrequestedRename(node, child); rename != nil && !p.scope.mode.checksOnly {
		state.refuse(nobodyAsked(rename))
		return false
	}
	err := guard.CheckChild(ctx, node, child, state.live)
	if err == nil {
		return false
	}
	if errors.Is(err, nameguard.ErrCached) {
		if guard.Resting.Has(child.Key) { // that is enough for a name that it has
			p.reader.confirm(ctx, sets.New(child.Key))
		} else {
			p.reader.confirm(ctx, p.reader.unconfirmed())
		}
		return true
	}
	state.refuse(err)
	if state.live == nil && !plane.IsTransient(err) { // otherwise only a write finds an object to adopt or to take back
		if found := p.scope.read(ctx, reading{key: child.Key, gvr: node.GVR}); found.err == nil {
			p.inventory.recordRead(found)
			return true
		}
	}
	return false
}

// unrequestedRename is nil unless a child of the instance would name other data, and no request for that is known.
func (p *planner) unrequestedRename(node *engine.NodePlan, child engine.Child) *nameguard.Rename {
	state, row := p.inventory.child(child.Key), p.inventory.row(child.Key)
	if row == nil || state.foreign != nil || p.scope.allowsDataLoss(*row) {
		return nil
	}
	rename := nameguard.RenameOf(node, child, state.live)
	if rename == nil || fate.AllowsNames(*row, rename.Hash) {
		return nil
	}
	return rename
}

func nobodyAsked(rename *nameguard.Rename) error {
	return rejection.OtherData(fmt.Sprintf("is not updated, since that would change %s, and nobody has asked for it: undo what has changed the value, "+
		"or ask the provider for a revision that names the resource in %s", rename, v1alpha1.AnnotationAllowDataLoss))
}
