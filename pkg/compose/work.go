package compose

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/composing/namespacesetup"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// work is the state of one call of Preflight or Apply. Both take the same steps: read the children, make a plan, write the children
// that can be written now, and plan again, until there is nothing left to write. In Preflight, the writes are dry runs. The state
// only changes between parallel steps.
type work struct {
	scope     *scope
	inventory *inventory
	reader    *reader
	ownership *ownership
	writer    *writer
	report    *report
	planner   *planner
	restore   *restore
}

// newWork connects the stages of a call.
func newWork(s *scope, stored v1alpha1.Composition) *work {
	w := &work{scope: s}
	w.inventory = &inventory{
		scope: s, stored: stored.Resources, counter: stored.Counter, workloadChanged: stored.WorkloadChanged,
		children: map[v1alpha1.ObjectKey]*childState{}, observed: engine.Observed{},
	}
	w.reader = &reader{scope: s, inventory: w.inventory, references: engine.ReadResults{}, unreadable: map[engine.ReferenceKey]error{}}
	w.ownership = &ownership{scope: s, inventory: w.inventory}
	w.writer = &writer{
		scope: s, inventory: w.inventory, ownership: w.ownership,
		setup: namespacesetup.New(s.composer.planes, s.composer.Fleet, s.composer.setups),
	}
	w.report = &report{scope: s, inventory: w.inventory, reader: w.reader}
	w.planner = &planner{
		scope: s, inventory: w.inventory, reader: w.reader, ownership: w.ownership,
		writer: w.writer, report: w.report, trials: w,
	}
	w.restore = &restore{scope: s, inventory: w.inventory, reader: w.reader, ownership: w.ownership, writer: w.writer}
	return w
}

// childState is what is known about one child.
type childState struct {
	// row is its index in the inventory; -1 if it isn't listed.
	row int
	// live is the object that was last read under the child's name; nil if there was none. In a dry run, observed has the dry run's
	// result instead.
	live *unstructured.Unstructured
	// foreign is the same as live if the object doesn't belong to the instance; otherwise nil.
	foreign *unstructured.Unstructured
	// settled is the hash of the desired object for which the child needs no further write or dry run.
	settled  string
	attempts int
	// created says that this call has created the child, or got no answer when it tried.
	created bool
	// replaces says that a dry run has found that the child would be deleted and created again.
	replaces bool
	// err is why the child could not be read or written. skipped is why its dry run was skipped.
	err, skipped error
	// rejected is the hash of the produced object whose write has failed. The next answer may have a better one.
	rejected string
	// upToDate is the last comparison that has found nothing to write.
	upToDate comparedObjects
}

// begin finds what all plans of a call rest on: the inventory, the owners of children, a handover and the Host.
func (c *Composer) begin(ctx context.Context, request Request, mode mode) (*work, error) {
	composition, err := engine.CompositionOf(request.Instance)
	if err != nil {
		return nil, err
	}
	w := newWork(&scope{composer: c, request: request, mode: mode, revision: composition.GraphRevision, move: composition.Move}, composition)
	if !w.scope.movesRevision() {
		request.Program.CompleteRows(composition.Resources)
	}
	c.noteOccupied(ctx, request, composition.Resources)
	w.inventory.setInventory(composition.Resources)
	isChild := func(node engine.Node) bool { return node.Target == v1alpha1.TargetConsumer && !node.External }
	if c.consumers != nil && slices.ContainsFunc(request.Program.Nodes, isChild) {
		w.scope.owners, w.scope.unbound = c.consumers.Owners(ctx, request.Program.Export, request.Consumer)
	}
	if err := w.beginTakeover(ctx, composition); err != nil {
		return nil, err
	}
	// A handover decides about the Host, so it comes first.
	if err := w.schedule(ctx); err != nil {
		return nil, err
	}
	return w, nil
}

func (inv *inventory) setInventory(rows []v1alpha1.ComposedResource) {
	inv.rows, inv.unstored = rows, false
	for _, state := range inv.children {
		state.row = -1
	}
	for i := range rows {
		if rows[i].Name != "" {
			inv.child(rows[i].Key()).row = i
		}
	}
}

// child is the state of a child. It must not be called in parallel.
func (inv *inventory) child(key v1alpha1.ObjectKey) *childState {
	state := inv.children[key]
	if state == nil {
		state = &childState{row: -1}
		inv.children[key] = state
	}
	return state
}

// row is the child's row of the inventory; nil if it isn't listed.
func (inv *inventory) row(key v1alpha1.ObjectKey) *v1alpha1.ComposedResource {
	if i := inv.child(key).row; i >= 0 {
		return &inv.rows[i]
	}
	return nil
}

func (s *scope) plane(ctx context.Context, target v1alpha1.Target) (plane.Plane, error) {
	return s.composer.plane(ctx, s.request, target)
}

func (s *scope) writeOptions() plane.WriteOptions {
	return plane.WriteOptions{FieldManager: engine.FieldManager(s.request.Instance.GetUID()), DryRun: s.mode.checksOnly}
}

// createOptions has the API server check the fields of a produced object. Those of a template were checked when it was compiled.
func (s *scope) createOptions(node *engine.Node) plane.WriteOptions {
	options := s.writeOptions()
	options.Strict = node.Produced
	return options
}

func (s *scope) dryRunOptions() plane.WriteOptions {
	options := s.writeOptions()
	options.DryRun = true
	return options
}

// seen are the instance's children as they were last read or written.
func (inv *inventory) seen() map[v1alpha1.ObjectKey]*unstructured.Unstructured {
	seen := make(map[v1alpha1.ObjectKey]*unstructured.Unstructured, len(inv.children))
	for key, state := range inv.children {
		if state.live != nil && state.foreign == nil {
			seen[key] = state.live
		}
	}
	return seen
}

// forgetUID removes the UID from a child's row, so that another object can take its place.
func (inv *inventory) forgetUID(key v1alpha1.ObjectKey) {
	if row := inv.row(key); row != nil && row.UID != "" {
		row.UID, inv.unstored = "", true
	}
}

// attempt is one attempt to write a child, or to dry-run that.
type attempt struct {
	node  *engine.NodePlan
	child engine.Child
	// foreign is an object of the child's name that isn't the instance's.
	foreign *unstructured.Unstructured
	// row is what the inventory has for the child, if anything.
	row    v1alpha1.ComposedResource
	answer *unstructured.Unstructured
	// found is the existing object, if the attempt failed because it was not the expected one. Then the child is tried again.
	found *reading
	// replaces says that the child is deleted to be created again, or would be.
	replaces bool
	err      error
}

func (inv *inventory) attemptOf(node *engine.NodePlan, child engine.Child) attempt {
	a := attempt{node: node, child: child, foreign: inv.child(child.Key).foreign}
	if row := inv.row(child.Key); row != nil {
		a.row = *row
	}
	return a
}

func (a attempt) hash() string { return hashOf(a.child.Object) }

// next returns the children that are not up to date and can be written now, since all dependencies of their nodes are settled. It
// also updates unsettled.
func (w *work) next(plan *engine.Plan) []attempt {
	w.inventory.unsettled = map[v1alpha1.NodeID]bool{}
	var next []attempt
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if w.inventory.isBlocked(node) {
			w.inventory.unsettled[node.ID] = true
			continue
		}
		for _, child := range node.Children {
			state, try := w.inventory.child(child.Key), w.inventory.attemptOf(node, child)
			if state.rejected != "" && state.rejected != try.hash() {
				state.err, state.rejected, state.attempts = nil, "", 1
			}
			switch {
			case state.err != nil, try.awaitsSuccessor():
				w.inventory.unsettled[node.ID] = true
			case !w.writer.isSettled(state, try):
				w.inventory.unsettled[node.ID] = true
				if w.scope.mode.checksOnly && node.Produced && child.Observed != nil && child.Observed.GetUID() == "" { // it still doesn't exist
					try.child.Observed, try.foreign = nil, state.live
				}
				next = append(next, try)
			}
		}
	}
	return w.nestedFirst(next)
}

// isBlocked says whether the node depends on an unsettled one.
func (inv *inventory) isBlocked(node *engine.NodePlan) bool {
	_, blocked := inv.unsettledDependency(node)
	return blocked
}

func (inv *inventory) unsettledDependency(node *engine.NodePlan) (v1alpha1.NodeID, bool) {
	for _, dependency := range node.DependsOn {
		if inv.unsettled[dependency] {
			return dependency, true
		}
	}
	return "", false
}

// isSettled says whether there is nothing to be done about a child now.
func (w *writer) isSettled(s *childState, next attempt) bool {
	if s.attempts >= maxAttempts || s.settled != "" && s.settled == next.hash() {
		return true
	}
	live := next.child.Observed
	return live != nil && (isTerminating(live) || next.child.Run.CleanedUp || w.isStillUpToDate(s, next))
}

// losesOwner says whether to remove the owner references of a child: a binding owns the child, but the child must outlive the
// binding.
func (a attempt) losesOwner() bool {
	return a.node.Target == v1alpha1.TargetConsumer && len(bindingsOf(a.child.Object)) == 0 && len(bindingsOf(a.child.Observed)) > 0
}

func bindingsOf(object *unstructured.Unstructured) []metav1.OwnerReference {
	return slices.DeleteFunc(object.GetOwnerReferences(), func(owner metav1.OwnerReference) bool { return !engine.IsBinding(owner) })
}

// isTerminating says whether an object is being deleted. Once it is gone, another one is created.
func isTerminating(live *unstructured.Unstructured) bool { return live.GetDeletionTimestamp() != nil }

// writeChild creates or updates one child. In a dry run, the API server only checks the write.
func (w *writer) writeChild(ctx context.Context, a attempt) attempt {
	ctx, end := childSpan(ctx, a.node.ID, a.child.Key)
	defer end()
	at, err := w.scope.plane(ctx, a.child.Key.Target)
	if err != nil {
		a.err = err
		return a
	}
	live := a.child.Observed
	if live == nil && a.foreign != nil {
		if !w.ownership.adoptable(a) {
			a.err = w.ownership.inTheWay(a)
			return a
		}
		live = a.foreign
	}
	planned := a
	a.child.Object = w.scope.request.withCounter(engine.WithData(a.withCreation(live)), live, w.inventory.counter)
	switch a.child.Object = a.withRunFinalizer(live); {
	case live == nil:
		if a = w.withMovedValues(ctx, a); a.err != nil {
			return a
		}
		a.answer, a.err = w.create(ctx, at, a)
	case a.needsReplacement(live):
	case w.isOnlyNormalized(ctx, at, a):
		a.answer = live
	default:
		a = w.withGenerated(a, live)
		a.answer, a.err = w.apply(ctx, at, a, live)
	}
	if a.replaces = a.needsReplacement(live); a.replaces {
		a.answer, a.err = w.replace(ctx, at, a, live)
	}
	a.err = rejection.ExplainQuantities(a.child.Object, rejection.Concise(a.err, a.node.UpdatePolicy))
	if errors.Is(a.err, errReplaced) || apierrors.IsAlreadyExists(a.err) || apierrors.IsConflict(a.err) || live != nil && plane.IsGone(a.err) {
		now := w.scope.read(ctx, reading{key: a.child.Key, gvr: a.node.GVR})
		a.found = &now
	}
	if a.err == nil && !w.scope.mode.checksOnly {
		w.noteNormalized(planned, a.answer)
		w.scope.composer.wrote(ctx, w.scope.request, a, live)
	}
	return a
}

// recordAttempt stores the result of an attempt, and decides whether the child is tried again.
func (w *work) recordAttempt(plan *engine.Plan, a attempt) {
	key, state := a.child.Key, w.inventory.child(a.child.Key)
	state.attempts++
	if a.child.Observed == nil && a.foreign == nil && (a.err == nil || plane.IsTransient(a.err) || errors.Is(a.err, context.Canceled)) {
		state.created = true
	}
	again := state.attempts < maxAttempts
	switch {
	case a.err == nil:
		state.foreign, state.replaces = nil, a.replaces
		// The next attempt gives up external fields, and reverts what others have done to a nested instance during this one.
		if w.scope.mode.checksOnly || a.ownedExternal(a.answer) == nil && !engine.IsNested(a.answer) {
			state.settled = a.hash()
		}
		w.inventory.observed[key] = a.answer
		if w.scope.mode.checksOnly {
			break
		}
		state.live = a.answer
		if row := w.inventory.row(key); row != nil {
			row.UID, row.Creation = a.answer.GetUID(), a.answer.GetAnnotations()[v1alpha1.AnnotationCreation]
			w.reader.reread(key)
		}
	case a.found != nil && again && !a.isBlockedBelow():
		w.inventory.recordRead(*a.found)
	case a.isOvertaken():
		state.err = rejection.ErrOvertaken
	case isSkipped(a.err):
		state.settled, state.skipped = a.hash(), a.err
	case lacksNamespace(a.err) && creates(plan, a.node.Target, namespaces) && again:
		// The namespace was written at the same time. It exists when this child is tried again.
	default:
		state.err = w.reader.redactedError(a)
		if a.node.Produced && apierrors.IsInvalid(a.err) || a.node.Composed && isMalformed(a.err) {
			state.rejected = a.hash()
		}
	}
}

// setOwners makes the consumer's bindings the owners of the children in the consumer's workspace, except for children that must
// outlive these. If the bindings can't be determined, existing children keep their owners, and none is created or loses its
// safeguard: without an owner, kcp would not delete them together with the binding.
func (p *planner) setOwners(plan *engine.Plan) {
	if p.scope.composer.consumers == nil {
		return
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if node.Target != v1alpha1.TargetConsumer || p.scope.request.outlivesBinding(node.DeletionPolicy) {
			continue
		}
		for _, child := range node.Children {
			switch row := p.inventory.row(child.Key); {
			case row != nil && row.Occupied:
			case p.scope.unbound == nil:
				child.Object.SetOwnerReferences(append(child.Object.GetOwnerReferences(), p.scope.owners...))
			case child.Observed == nil, isKeptWithoutOwner(child.Observed):
				p.inventory.child(child.Key).err = p.scope.unbound
			default:
				child.Object.SetOwnerReferences(append(child.Object.GetOwnerReferences(), bindingsOf(child.Observed)...))
			}
		}
	}
}
