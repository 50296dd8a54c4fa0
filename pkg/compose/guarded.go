package compose

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/admission/reservation"
	"go.opendefense.cloud/krop/internal/composing/nameguard"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// refuse keeps a child from being written, whatever an API server has said of an earlier version.
func (s *childState) refuse(err error) { s.err, s.rejected = err, "" }

// guardNames keeps the instance from names of other consumers, and reserves its own unless dryRun is set. Children that name a
// taken one fail. It returns true if the plan has, or would read, such a Secret: then it must be dropped, and the next one lacks it.
func (w *work) guardNames(ctx context.Context, plan *engine.Plan, dryRun bool) (isOutdated bool) {
	if w.scope.composer.Reservations == nil {
		return false
	}
	for _, state := range w.inventory.children {
		if nameguard.IsRefusal(state.err) {
			state.err = nil // this plan may have another name
		}
	}
	guard := nameguard.Guard{Store: w.scope.composer.Reservations, PlaneOf: w.scope.plane, Instance: w.scope.request.subject(), Plan: plan, DryRun: dryRun, Memory: &w.checkedNames}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		for _, key := range node.GuardedSecrets {
			refused, err := guard.CheckSecret(ctx, node, key, w.inventory.seen())
			for _, child := range refused {
				w.inventory.child(child).refuse(err)
			}
			if err != nil && node.Reference != nil && node.Reference.Object() == key && node.Unreadable == "" {
				reason := w.scope.composer.report(ctx, w.scope.request, rejection.Finding{Node: node, Key: key, Err: err}).Message
				w.reader.references[node.Reference.Key()], w.reader.unreadable[node.Reference.Key()] = engine.ReadResult{Failure: reason}, err
				isOutdated = true
			}
		}
	}
	if isOutdated {
		return true
	}
	return w.guardChildren(ctx, guard)
}

// guardChildren is guardChild for all of a plan.
func (w *work) guardChildren(ctx context.Context, guard nameguard.Guard) (isOutdated bool) {
	if !slices.ContainsFunc(guard.Plan.Nodes, func(node engine.NodePlan) bool { return guard.Covers(&node) }) {
		return false
	}
	// A name that a child has is never refused. The resync reads children live, and finds those who have begun to share it.
	if !nameguard.SharesExternal(w.scope.request.origin()) {
		guard.Resting = w.inventory.cached()
	}
	guard.Passed, guard.Since = w.scope.composer.passed, w.reader.caching.baseline
	// A client's write has reserved its names in Preflight, after it had confirmed their inputs.
	guard.IsUnconfirmed = !w.scope.mode.checksOnly && !w.scope.mode.isWrite && len(w.reader.unconfirmed()) > 0
	for i := range guard.Plan.Nodes {
		node := &guard.Plan.Nodes[i]
		if !guard.Covers(node) {
			continue
		}
		for _, child := range node.Children {
			isOutdated = w.guardChild(ctx, guard, node, child) || isOutdated
			// A request that has lost a race for one name must not take the next from the winner.
			if w.scope.mode.checksOnly && nameguard.IsRefusal(w.inventory.child(child.Key).err) {
				guard.DryRun = true
			}
		}
	}
	return isOutdated
}

// guardChild fails a child that leads to something of another consumer. It returns true if it has read objects that the plan lacks.
func (w *work) guardChild(ctx context.Context, guard nameguard.Guard, node *engine.NodePlan, child engine.Child) (isOutdated bool) {
	state := w.inventory.child(child.Key)
	hasFailed := state.err != nil && state.rejected == ""
	isInTheWay := state.foreign != nil && !w.ownership.adoptable(w.inventory.attemptOf(node, child))
	if hasFailed || isInTheWay {
		return false // it is not written anyway
	}
	err := guard.CheckChild(ctx, node, child, state.live)
	if err == nil {
		return false
	}
	if errors.Is(err, nameguard.ErrCached) {
		if guard.Resting.Has(child.Key) { // that is enough for a name that it has
			w.reader.confirm(ctx, sets.New(child.Key))
		} else {
			w.reader.confirm(ctx, w.reader.unconfirmed())
		}
		return true
	}
	state.refuse(err)
	if state.live == nil && !plane.IsTransient(err) { // otherwise only a write finds an object to adopt or to take back
		if found := w.scope.read(ctx, reading{key: child.Key, gvr: node.GVR}); found.err == nil {
			w.inventory.recordRead(found)
			return true
		}
	}
	return false
}

// reserveNames reserves the names of a write that has no findings. It returns the findings as they are then.
func (w *work) reserveNames(ctx context.Context, plan *engine.Plan, findings []rejection.Finding) []rejection.Finding {
	isGuarded := !w.checkedNames.IsEmpty() || slices.ContainsFunc(w.scope.request.Program.Nodes, func(node engine.Node) bool { return node.Guarded })
	if !isGuarded || !w.scope.mode.isWrite || w.scope.mode.isPreview || len(findings) > 0 {
		return findings
	}
	w.guardNames(ctx, plan, false)
	return w.findings(plan)
}

// onlyReadsTaken says that a finding is no reason to reject an update. The name may come from the status of a child, and then only
// changes after the update.
func (w *work) onlyReadsTaken(f rejection.Finding) bool {
	return w.scope.mode.awaitsClaims && f.Node.External && errors.Is(f.Err, reservation.ErrTaken)
}
