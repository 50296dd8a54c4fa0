package compose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/deletion/fate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
)

// After a restore of krop, an instance may be older than its children. To follow it could scale a database back, or end a protection. So
// the instance is held: no child changes until its plan agrees with the newer ones, or its user confirms.

// hold is why an instance is held.
type hold struct {
	// token differs for each restore, since the counter grows when a hold ends.
	token string
	// children describes those that the plan would turn back.
	children []string
	// ofOtherWriter says that the instance has found the data of another one of its name.
	ofOtherWriter bool
}

// otherWriterRecheck is how often a held instance looks at another writer's children again. Their events don't reach it.
const otherWriterRecheck = time.Minute

// tokenLength makes it unlikely that an old annotation answers a new question. Tokens are no secrets.
const tokenLength = 7

// tokenOf begins with a letter, so that YAML takes it for a string.
func tokenOf(occasion string) string { return "k" + engine.HashOf(occasion)[:tokenLength] }

// suspectsRestore says whether Apply has to decide about a hold before it goes on.
func (inv *inventory) suspectsRestore(stored *unstructured.Unstructured) bool {
	return deletion.IsHeld(stored) || inv.newestCounter() > inv.counter || inv.otherWriter() != ""
}

// findHold takes the last plan of a dry run. It returns nil if the children may follow it.
func (rs *restore) findHold(ctx context.Context, plan *engine.Plan) *hold {
	instance := rs.scope.request.Instance
	rs.findRenamedOfNamesake(ctx, plan)
	if !rs.inventory.suspectsRestore(instance) {
		return nil
	}
	composition, _ := engine.CompositionOf(instance) // begin has read it
	held := &hold{token: cmp.Or(composition.Hold, rs.holdToken()), ofOtherWriter: rs.inventory.otherWriter() != ""}
	planned := map[v1alpha1.ObjectKey]*attempt{}
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			planned[child.Key] = new(rs.inventory.attemptOf(&plan.Nodes[i], child))
		}
	}
	rows := named(engine.Rows(plan, rs.inventory.rows))
	for _, row := range rows {
		switch state := rs.inventory.child(row.Key()); {
		case state.live == nil && state.err != nil && row.UID != "":
			held.children = append(held.children, engine.Describe(row)+" (it can't be read now)")
		case rs.abandonsRenamed(row, rows):
			held.children = append(held.children, engine.Describe(row)+" (a newer child may have taken its place)")
		case rs.turnsBack(state, planned[row.Key()]):
			held.children = append(held.children, engine.Describe(row))
		}
	}
	if len(held.children) == 0 || instance.GetAnnotations()[v1alpha1.AnnotationConfirmRestore] == held.token {
		return nil
	}
	return held
}

// holdToken stays the same while another writer's children are taken back level by level, so that one confirmation covers them all.
func (rs *restore) holdToken() string {
	if writer := rs.inventory.otherWriter(); writer != "" {
		return tokenOf(string(writer))
	}
	return rs.scope.request.holdToken(rs.inventory.newestCounter())
}

func (r Request) holdToken(newest int64) string {
	return tokenOf(deletion.CounterMark(r.Instance, newest))
}

// turnsBack says whether following the plan would change a child that may be newer than the instance. planned is nil if the plan lacks it.
func (rs *restore) turnsBack(state *childState, planned *attempt) bool {
	live := state.live
	if live != nil && rs.scope.request.isOlderThan(live) {
		wasLeft := hashOf(live) == "" // by a release, a move or markLeft
		return planned == nil || wasLeft || !keepsSafeguards(planned.child.Object, live) || rs.mayChangeContent(state, *planned)
	}
	switch {
	case planned == nil, rs.inventory.otherWriterOf(state) == "": // another writer's child is never pruned
		return false
	case planned.row.UID != "": // the instance is from a backup, and so are its protection and its policy
		return !keepsSafeguards(planned.child.Object, live) || rs.mayChangeContent(state, *planned)
	case planned.foreign != nil && !rs.ownership.adoptable(*planned): // no confirmation would end this conflict
		return false
	default:
		return rs.mayChangeContent(state, *planned)
	}
}

// mayChangeContent is also true if a child needs a dry run, and has had none that succeeded.
func (rs *restore) mayChangeContent(state *childState, planned attempt) bool {
	tried := rs.inventory.observed[planned.child.Key]
	if tried == nil || state.err != nil || state.skipped != nil || !rs.writer.isSettled(state, planned) {
		return true
	}
	return rs.scope.request.changesContent(state.live, tried, cmp.Or(rs.inventory.otherWriterOf(state), rs.scope.request.Instance.GetUID()))
}

// keepsSafeguards says whether a child would keep its protection, its policy and its mark of data.
func keepsSafeguards(planned, live *unstructured.Unstructured) bool {
	wants, has := deletion.OfChild(planned), deletion.OfChild(live)
	losesProtection := live.GetAnnotations()[v1alpha1.AnnotationInstanceProtected] == "true" && !wants.Protected
	losesPolicy := has.Policy.Keeps() && wants.Policy != has.Policy
	losesParentsPolicy := fate.IsInKeptInstance(live) && !fate.IsInKeptInstance(planned)
	losesData := has.Data != v1alpha1.DataNone && wants.Data == v1alpha1.DataNone
	return !losesProtection && !losesPolicy && !losesParentsPolicy && !losesData
}

// holdOrContinue stores a hold, or else a counter that no child exceeds. If the instance only seems old because another replica has just
// changed it, both fail with a Conflict.
func (ap *applier) holdOrContinue(ctx context.Context, stored *unstructured.Unstructured, statuses StatusWriter) (*unstructured.Unstructured, *Result, error) {
	request := ap.scope.request
	request.Instance = stored
	composition, err := engine.CompositionOf(stored)
	if err != nil {
		return nil, nil, err
	}
	trial, plan := ap.work.trial(ctx, request, false)
	for key, state := range ap.inventory.children { // the trial may have failed before it came to one
		trial.inventory.child(key).live = cmp.Or(trial.inventory.child(key).live, state.live)
	}
	held := trial.restore.findHold(ctx, plan)
	if held == nil {
		if newest := max(ap.inventory.newestCounter(), trial.inventory.newestCounter()); newest > ap.inventory.counter || composition.Hold != "" {
			stored, err = ap.recordCounter(ctx, max(ap.inventory.counter, newest)+1, stored, statuses)
		}
		return stored, nil, err
	}
	result := &Result{Plan: plan, Seen: ap.inventory.seen(), Warnings: []string{held.message()}, Again: again(plan)}
	if failed := trial.report.failedChildren(plan); len(failed) > 0 { // no event comes when a plane is back
		result.Err = ap.scope.composer.report(ctx, request, failed[0])
	}
	if result.Instance, err = recordStatus(ctx, statuses, stored, held.status(request, composition)); err != nil {
		return nil, nil, err
	}
	request.Instance = result.Instance // with the hold
	result.Err = cmp.Or(result.Err, ap.scope.composer.followBindings(ctx, request, ap.inventory.rows))
	if held.ofOtherWriter {
		result.Again = cmp.Or(result.Again, otherWriterRecheck)
	}
	if composition.Hold == "" {
		logger(ctx, request).Info("instance is held, since it is older than its children")
		ap.scope.composer.record(request, events.Event{Warning: true, Reason: v1alpha1.ReasonHeld, Message: held.message()})
	}
	return result.Instance, result, nil
}

// admitHeld lets a write be stored with the hold. As in a pause, the inventory stays, and only learns what the user has asked for.
func (p *preflight) admitHeld(result *Result, rows []v1alpha1.ComposedResource, held *hold) (*Result, error) {
	composition, err := engine.CompositionOf(result.Instance)
	if err != nil {
		return nil, err
	}
	if len(composition.Resources) == 0 { // a new instance needs its revision and its host, and the sweep spares what it lists
		composition = p.report.composition(result.Plan, asUnwritten(rows))
	}
	copyCauses(composition.Resources, rows)
	result.Warnings = append(result.Warnings, held.message())
	return result, setStatus(result.Instance, held.status(p.scope.request, composition))
}

// asUnwritten takes the results of dry runs out of rows.
func asUnwritten(rows []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	rows = slices.Clone(rows)
	for i := range rows {
		if row := &rows[i]; row.Name != "" {
			row.State, row.WaitingFor = v1alpha1.StatePending, ""
			composing.Explanation{Reason: v1alpha1.ReasonNotWritten, Message: engine.Describe(*row) + " " + engine.NotWrittenYet}.PutInto(row)
		}
	}
	return rows
}

// onlyIfConfirmed turns the changes of a held instance into those of its confirmation. None of them happens without that.
func onlyIfConfirmed(changes *v1alpha1.Changes, rows []v1alpha1.ComposedResource) *v1alpha1.Changes {
	for i := range changes.Children {
		child := &changes.Children[i]
		if child.Action == v1alpha1.ActionWait {
			continue
		}
		child.Anyway, child.Message = false, "only if you confirm the restore, since the instance is held"
		if slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool {
			return row.ID == child.ID && row.HoldsData != v1alpha1.DataNone
		}) {
			child.Message += ". This child holds data"
		}
		for j := range child.Fields {
			child.Fields[j].Anyway = false
		}
	}
	return changes
}

func (h *hold) message() string {
	why := "the instance is older than its children, as after a restore, so krop changes none of them. Apply its latest version"
	if h.ofOtherWriter {
		why = "the instance would change the data of another one of its name, as after a restore, so krop changes none of its children. " +
			"Apply its latest version, have the provider apply the latest blueprint"
	}
	return fmt.Sprintf("%s, or set the annotation %s=%s to turn these back, which may delete data: %s",
		why, v1alpha1.AnnotationConfirmRestore, h.token, engine.Truncated(strings.Join(h.children, ", ")))
}

func (h *hold) status(request Request, composition v1alpha1.Composition) status {
	composition.Hold, composition.ObservedGeneration = h.token, request.Instance.GetGeneration()
	health := engine.Health{Summary: v1alpha1.SummaryError, BlockedBy: "held, since it is older than its children"}
	for _, condition := range []string{v1alpha1.ConditionReady, v1alpha1.ConditionProgressing, v1alpha1.ConditionSynced} {
		health.Conditions = append(health.Conditions, engine.Condition{
			Type: condition, Status: string(metav1.ConditionFalse), Reason: v1alpha1.ReasonHeld, Message: h.message(),
		})
	}
	return status{composition: composition, health: health, stalled: true, reportsGeneration: request.Program.ReportsGeneration()}
}

// holdAtTeardown finds the hold of an instance that is deleted before a pass has seen its children. It is empty if there is none.
func (r remover) holdAtTeardown(ctx context.Context, rows []v1alpha1.ComposedResource) string {
	if !slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.HoldsData != v1alpha1.DataNone }) {
		return ""
	}
	newest := slices.Max(composing.InParallel(ctx, rows, func(ctx context.Context, row v1alpha1.ComposedResource) int64 {
		if r.request.Version != nil && r.request.Version(row.UID) != "" {
			return 0
		}
		if found, _ := r.find(ctx, row); found.live != nil && !isReleased(found.live) { // remove reads it again, and reports an error
			return deletion.CounterOn(found.live, r.request.Instance.GetUID())
		}
		return 0
	}))
	if newest <= deletion.CounterOf(r.request.Instance) {
		return ""
	}
	return r.request.holdToken(newest)
}

// isReleased says whether krop has let go of a child. An inventory from a backup may still list it.
func isReleased(live metav1.Object) bool {
	return live.GetAnnotations()[v1alpha1.AnnotationReleasedBy] != "" && live.GetLabels()[v1alpha1.LabelInstanceUID] == ""
}
