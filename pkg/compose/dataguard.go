package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// An update only deletes data that a consent names. This file finds the losses among the requests that an update is about to store, so
// no request can be stored without being asked about.

// dataGuard judges what a write that has passed its dry runs does to data.
type dataGuard struct {
	scope     *scope
	inventory *inventory
	// found are those of an update, once check was called.
	found []loss
}

// check rejects a revision that takes protected data, and an update that lacks a consent. needed is for the answer to a dry run.
func (g *dataGuard) check(ctx context.Context, plan *engine.Plan) (needed []string, err error) {
	if findings := g.checkRevision(ctx, plan); len(findings) > 0 {
		return nil, reject(g.scope.request, findings)
	}
	if g.found, err = g.find(ctx, plan); err != nil {
		return nil, err
	}
	return g.checkConsent()
}

// loss is a child whose data an update deletes.
type loss struct {
	row v1alpha1.ComposedResource
	// identity tells the data from any that has had or gets its name.
	identity string
	// effect completes a sentence about the child.
	effect string
}

// find follows the steps that note requests in the rows.
func (g *dataGuard) find(ctx context.Context, plan *engine.Plan) (all []loss, _ error) {
	if !g.scope.mode.isUpdate {
		return nil, nil
	}
	before, _ := engine.CompositionOf(g.scope.request.Before) // it is stored
	stored := byChild(before.Resources)
	for _, row := range named(g.inventory.rows) {
		isDropped := row.Cause == v1alpha1.CauseInstanceChanged && stored[childOf(row)].Cause != row.Cause
		if !isDropped && !fate.HasNewRequest(stored[childOf(row)], row) {
			continue
		}
		facts, err := g.scope.composer.stored().OfRow(ctx, g.scope.request.instanceKey(), row, deletion.Facts{})
		if err != nil {
			return nil, reject(g.scope.request, []rejection.Finding{{Node: nodeOf(row), Key: row.Key(), Err: err}})
		}
		state := g.stateOf(ctx, row)
		found := loss{row: row, identity: string(row.UID)}
		if state.live != nil {
			found.identity = string(state.live.GetUID())
		}
		switch rename := nameguard.RenameIn(g.scope.request.Program, plan, row.Key(), state.live); {
		case state.live == nil && state.err == nil, facts.Data == v1alpha1.DataNone && state.asked == "": // there is nothing to lose
		case isDropped:
			found.effect = "is deleted with its data"
		case state.replaces && !g.scope.keepsClaims(ctx, row.Key(), state.live):
			found.effect = "is replaced, which deletes its data"
		case state.asked != "" && !row.DeletionPolicy.Keeps():
			found.identity, found.effect = state.asked, "loses the data of its "+describeAsked(state.asked)
		case rename != nil && rename.Uninstalls:
			found.effect = "loses its data, since this changes " + rename.String()
		}
		if found.effect != "" {
			all = append(all, found)
		}
	}
	return all, nil
}

// stateOf also reads a child that the plan had no need to, such as one whose UID a crash has kept from being stored.
func (g *dataGuard) stateOf(ctx context.Context, row v1alpha1.ComposedResource) childState {
	state := *g.inventory.child(row.Key())
	if state.live != nil || state.err != nil {
		return state
	}
	switch read := g.scope.read(ctx, reading{key: row.Key(), gvr: g.scope.request.version(row), row: row}); {
	case read.err == nil && g.scope.request.owns(row, read.object):
		state.live = read.object
	case read.err != nil && !plane.IsGone(read.err):
		state.err = read.err
	}
	return state
}

func describeAsked(asked string) string {
	var ids []string
	for _, value := range consent.Split(asked) {
		ids = append(ids, fmt.Sprintf("resource %q", consent.Word(value)))
	}
	return strings.Join(ids, " and ")
}

// tie returns a consent for each resource with losses. The generation ends it with the next change of the spec, also if the data survives that.
func tie(generation int64, all []loss) (tied []string) {
	byResource := map[string][]string{}
	for _, each := range all {
		byResource[each.row.ID] = append(byResource[each.row.ID], each.identity+" "+each.effect)
	}
	for id, identities := range byResource {
		tied = append(tied, consent.Tie(id, append(slices.Sorted(slices.Values(identities)), strconv.FormatInt(generation, 10))...))
	}
	return tied
}

// checkConsent rejects an update whose losses nobody has accepted. A preview, and the dry run of a nested instance, pass instead, and
// return what the write needs. The outermost instance asks for a nested one, and then passes a request on.
func (g *dataGuard) checkConsent() (needed []string, _ error) {
	request := g.scope.request
	tied := tie(request.origin().GetGeneration(), g.found)
	isMissing := func(value string) bool { return !request.Consent.Accepts(consent.DataLoss, value) }
	switch {
	case IsNestedInstance(request.Instance) && g.scope.mode.isPreview:
		return tied, nil
	case IsNestedInstance(request.Instance), !slices.ContainsFunc(tied, isMissing):
		return nil, nil
	case g.scope.mode.listsChanges:
		return tied, nil
	}
	lost := make([]string, len(g.found))
	for i, each := range g.found {
		lost[i] = fmt.Sprintf("%s %s (resource %q) %s", each.row.Kind, each.row.Name, each.row.ID, each.effect)
	}
	// Tools with a force option answer 409 and 422 by deleting the instance, so this is 403.
	message := fmt.Sprintf("this change deletes data: %s. Undo the change, or to accept the loss, %s",
		engine.Truncated(strings.Join(lost, "; ")), request.Consent.Advice(consent.DataLoss, tied))
	rejected := apierrors.NewForbidden(request.Program.Resource(), request.Instance.GetName(), errors.New(message))
	rejected.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: v1alpha1.CauseTypeNeedsConsent, Field: consent.DataLoss.Field().String(), Message: message}}
	return nil, rejected
}

// mark names a child whose data goes. Its name is no secret, since the instance's status has it.
func (g *dataGuard) mark(change *v1alpha1.ChildChange, of compared) {
	for _, each := range g.found {
		switch each.row.Key() {
		case of.child.ObjectKey:
			change.Name, change.Message = each.row.Name, "it "+each.effect
		case of.predecessor:
			change.Name, change.Message = of.Name, each.row.Name+" "+each.effect
		}
	}
}
