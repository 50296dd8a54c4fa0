package compose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/message/reasons"
	"go.opendefense.cloud/krop/pkg/plane"
)

// After a restore of krop, an instance may be older than its children. To follow it could scale a database back, or end a protection. So
// the instance is held: no child changes until its plan agrees with the newer ones, or its user confirms.

// restore decides whether the instance is older than its children, and has to be held.
type restore struct {
	scope     *scope
	inventory *inventory
	reader    *reader
	ownership *ownership
	writer    *writer
}

// hold is why an instance is held.
type hold struct {
	// token differs for each restore, since the counter grows when a hold ends.
	token string
	// children describes those that the plan would turn back.
	children []string
	// ofOtherWriter says that the instance has found the data of another one of its name.
	ofOtherWriter bool
	// step and riddance are those of describeUnsaved, if a failed step has left that data.
	step, riddance string
}

// tokenLength makes it unlikely that an old annotation answers a new question. Tokens are no secrets.
const tokenLength = 7

// tokenOf begins with a letter, so that YAML takes it for a string.
func tokenOf(occasion string) string { return "k" + engine.HashOf(occasion)[:tokenLength] }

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
			if held.step == "" {
				held.step, held.riddance = rs.inventory.describeUnsaved(row.Key())
			}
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

// turnsBack says whether following the plan would change a child that may be newer than the instance. planned is nil if the plan lacks it.
func (rs *restore) turnsBack(state *childState, planned *attempt) bool {
	live := state.live
	if live != nil && rs.scope.request.isOlderThan(live) {
		wasLeft := hashOf(live) == "" // by a release, a move or markLeft
		if planned == nil || wasLeft || returnsToParent(rs.scope.request.Instance, live) {
			return true
		}
		return !keepsSafeguards(planned.child.Object, live) || rs.mayChangeContent(state, *planned)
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

// returnsToParent says that a parent has released the instance after the backup, and so has gone on with other data. The parent can't see
// that itself, since its nested instance was restored with it.
func returnsToParent(instance, newerChild metav1.Object) bool {
	return rootOf(instance) != "" && newerChild.GetAnnotations()[v1alpha1.AnnotationRootInstance] == ""
}

// keepsSafeguards says whether a child would keep its protection, its policy and its mark of data.
func keepsSafeguards(planned, live *unstructured.Unstructured) bool {
	wants, has := deletion.OfChild(planned), deletion.OfChild(live)
	losesProtection := live.GetAnnotations()[v1alpha1.AnnotationInstanceProtected] == "true" && !wants.Protected
	losesPolicy := has.Policy.Keeps() && wants.Policy != has.Policy
	exposesReleased := deletion.IsReleased(live) && !wants.Policy.Keeps() // a released child no longer names the policy that has kept it
	losesParentsPolicy := fate.IsInKeptInstance(live) && !fate.IsInKeptInstance(planned)
	losesData := has.Data != v1alpha1.DataNone && wants.Data == v1alpha1.DataNone
	return !losesProtection && !losesPolicy && !exposesReleased && !losesParentsPolicy && !losesData
}

func (h *hold) message() string {
	why, effect := h.explain()
	return fmt.Sprintf("%s, or set the annotation %s=%s to %s, which may delete data: %s",
		why, v1alpha1.AnnotationConfirmRestore, h.token, effect, engine.Truncated(strings.Join(h.children, ", ")))
}

// explain says why the instance is held, with the ways out that lose nothing, and what a confirmation would do to the children.
func (h *hold) explain() (why, effect string) {
	switch {
	case h.step != "":
		return fmt.Sprintf("the instance would change the data of a deleted one of its name, which stays since %s. "+
			"So krop changes none of its children. If the blueprint has changed since, have the provider undo that. "+
			"Otherwise apply the spec that it had, %s", h.step, h.riddance), "change these"
	case h.ofOtherWriter:
		return "the instance would change the data of another one of its name, as after a restore, so krop changes none of its children. " +
			"Apply its latest version, have the provider apply the latest blueprint", "turn these back"
	default:
		return "the instance is older than its children, as after a restore, so krop changes none of them. Apply its latest version", "turn these back"
	}
}

func (h *hold) status(request Request, composition v1alpha1.Composition) status {
	composition.Hold, composition.ObservedGeneration = h.token, request.Instance.GetGeneration()
	health := engine.Health{Summary: v1alpha1.SummaryError, BlockedBy: reasons.Of(v1alpha1.ReasonHeld).Phrase}
	if h.step != "" {
		health.BlockedBy = "held, since it would change data that a failed last step has left"
	}
	for _, condition := range []string{v1alpha1.ConditionReady, v1alpha1.ConditionProgressing, v1alpha1.ConditionSynced} {
		health.Conditions = append(health.Conditions, engine.Condition{
			Type: condition, Status: string(metav1.ConditionFalse), Reason: v1alpha1.ReasonHeld, Message: h.message(),
		})
	}
	return status{composition: composition, health: health, stalled: true, reportsGeneration: request.Program.ReportsGeneration()}
}

// findRenamedOfNamesake is for an instance that is applied again, and has lost nothing that it knows of. It follows the dry runs.
func (rs *restore) findRenamedOfNamesake(ctx context.Context, plan *engine.Plan) {
	namesake := rs.inventory.namesake()
	if namesake == "" {
		return
	}
	searched := sets.New[v1alpha1.ObjectKey]()
	for _, row := range named(engine.Rows(plan, rs.inventory.rows)) {
		at := place(row.Key())
		if !rs.inventory.isMissingData(row) || searched.Has(at) {
			continue
		}
		searched.Insert(at)
		found, err := rs.reader.newerBeside(ctx, row)
		if err != nil && !plane.IsOutOfSight(err) { // this holds the instance until a search succeeds
			found = []reading{{key: at, writer: namesake}}
		}
		rs.inventory.readings = append(rs.inventory.readings, found...)
	}
}

// abandonsRenamed says whether the plan would create a child, or return to an older one, and leave out newer data beside it.
func (rs *restore) abandonsRenamed(row v1alpha1.ComposedResource, planned []v1alpha1.ComposedResource) bool {
	isLeftOut := func(r reading) bool {
		isSame := func(other v1alpha1.ComposedResource) bool { return other.Key() == r.key }
		if !r.isUnlisted() || place(r.key) != place(row.Key()) || slices.ContainsFunc(planned, isSame) {
			return false
		}
		return rs.inventory.isMissingData(row) || r.writer != ""
	}
	return mayHoldData(row) && slices.ContainsFunc(rs.inventory.readings, isLeftOut)
}
