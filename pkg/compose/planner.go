package compose

import (
	"context"
	"errors"
	"maps"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// planner makes plans whose children can be written as they are. It calls functions, guards names, and notes causes in the inventory.
type planner struct {
	scope     *scope
	inventory *inventory
	reader    *reader
	ownership *ownership
	writer    *writer
	report    *report
	trials    trials

	calls        calls
	checkedNames nameguard.Memory
}

// trials plans in another work, which shares no stage with this one.
type trials interface {
	planBefore(ctx context.Context) *engine.Plan
}

// plan makes a plan whose children can be written as they are.
func (p *planner) plan(ctx context.Context) *engine.Plan {
	plan := p.readAndPlan(ctx)
	// This comes before the steps that leave causes in the inventory.
	if !p.reader.confirmDeferred(ctx, plan) {
		plan = p.readAndPlan(ctx)
	}
	// Data and policies come first: owners and marks follow from them.
	p.scope.request.Program.ReviewData(p.scope.request.Instance, p.inventory.rows, p.inventory.observed)
	// Any plan may show that a child only leaves with a dependency, which its user has not asked for.
	p.attributeToDependencies(plan)
	// A binding may only own the children that their policy lets go with it.
	p.setOwners(ctx, plan)
	// The marks repeat data and policy on each child, for a sweep that no longer has the instance.
	p.setMarks(plan)
	// These two fail new children before they are tried. They keep any error of the steps above.
	p.protectSetup(plan)
	p.denyNew(ctx, plan)
	// This comes last, since the cause of a new revision replaces those that the rows have so far.
	p.attributeToRevision(plan)
	return plan
}

// readAndPlan makes a plan from the observed children. It also reads the objects that the instance only refers to, and plans again, since
// they may determine further objects to read. It reads each object once. Then it does the same with calls of the pipeline.
func (p *planner) readAndPlan(ctx context.Context) *engine.Plan {
	for {
		if !p.scope.mode.deletes {
			p.reader.readInstalled(ctx)
		}
		input := p.planInput()
		if p.scope.mode.checksOnly { // a flood of requests would keep the CPU busy for minutes after their clients have left
			input.Abandoned = func() bool { return ctx.Err() != nil }
		}
		plan := p.scope.request.Program.PlanWith(p.scope.request.Instance, p.scope.request.Consumer, input)
		p.scope.request.host, p.reader.secrets = plan.Host, p.reader.redactorOf(plan)
		if p.guardNames(ctx, plan, p.scope.mode.checksOnly) {
			continue
		}
		unread, references := p.reader.unread(plan)
		if len(unread) == 0 {
			if !p.scope.mode.deletes && p.followPipeline(ctx, plan) {
				continue
			}
			return plan
		}
		if p.stopsAt(plan, hasDependencies) {
			return plan
		}
		if p.scope.request.Reads != nil {
			p.scope.request.Reads(references)
		}
		for _, done := range pass.InParallel(ctx, unread, p.reader.readReference) {
			p.reader.recordReference(ctx, done)
		}
	}
}

func hasDependencies(node *engine.NodePlan) bool { return len(node.DependsOn) > 0 }

// stopsAt says whether this is the last plan, since it exceeds a limit whatever further calls show. They can only affect the nodes
// that mayChange selects.
func (p *planner) stopsAt(plan *engine.Plan, mayChange func(*engine.NodePlan) bool) (isOver bool) {
	if !p.scope.mode.stopsAtLimits {
		return false
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if mayChange(node) && node.Outcome != engine.Pending {
			return false // it may take less in the next plan
		}
		if node.Outcome == engine.Failed {
			over, is := errors.AsType[*budget.Over](node.Err)
			isOver = isOver || is && over.Answer == budget.Invalid
		}
	}
	return isOver
}

// setOwners adds the owners that ownersOf chooses to the children of a plan.
func (p *planner) setOwners(ctx context.Context, plan *engine.Plan) {
	if p.scope.composer.consumers == nil {
		return
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		for _, child := range node.Children {
			row := v1alpha1.ComposedResource{Target: node.Target, Occupied: p.isOccupied(ctx, child.Key)}
			fate.Class{Policy: node.DeletionPolicy}.PutInto(&row)
			owners, err := p.scope.request.ownersOf(row, child.Observed, p.scope.bindings)
			if err != nil {
				p.inventory.child(child.Key).err = err
			}
			if len(owners) > 0 {
				child.Object.SetOwnerReferences(append(child.Object.GetOwnerReferences(), owners...))
			}
		}
	}
}

// isOccupied asks about a container that is not the instance's yet: one that it takes back or adopts may be in use already.
func (p *planner) isOccupied(ctx context.Context, key v1alpha1.ObjectKey) bool {
	listed := p.inventory.row(key)
	if key.Target != v1alpha1.TargetConsumer || !fate.IsContainer(key.GroupResource) || (listed != nil && listed.UID != "") {
		return listed != nil && listed.Occupied
	}
	occupied, err := p.scope.composer.Neighbours.IsOccupied(ctx, p.scope.request.childAt(key))
	occupied = occupied || err != nil // a later pass can still add the owner
	if listed != nil {
		listed.Occupied = occupied
	}
	return occupied
}

// setMarks puts the marks on the children of a plan, in place of any that their templates have.
func (p *planner) setMarks(plan *engine.Plan) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		class := fate.Class{Data: node.DataFound(), Policy: node.DeletionPolicy}
		for _, child := range node.Children {
			annotations := child.Object.GetAnnotations()
			for _, key := range append([]string{v1alpha1.AnnotationReleasedBy, v1alpha1.AnnotationRetained, v1alpha1.AnnotationBindings, v1alpha1.AnnotationDataBasis}, unplannedMarks...) {
				delete(annotations, key)
			}
			delete(annotations, v1alpha1.AnnotationProtectedByUsage)
			delete(annotations, v1alpha1.AnnotationAdoptableBy)
			delete(annotations, v1alpha1.AnnotationOpenTo)
			delete(annotations, v1alpha1.AnnotationInstanceKept)
			row := v1alpha1.ComposedResource{Target: node.Target, APIVersion: node.GVK.GroupVersion().String(), Resource: node.GVR.Resource, Name: child.Key.Name}
			class.ForObject(child.Observed, false).PutInto(&row)
			maps.Copy(annotations, p.scope.request.marksOf(row, p.inventory.rows))
			if node.Target == v1alpha1.TargetConsumer && node.DeletionPolicy == v1alpha1.DeletionRetain && len(p.scope.bindings.owners) > 0 {
				annotations[v1alpha1.AnnotationBindings] = strings.Join(p.scope.bindingUIDs(), ",")
			}
			maps.Copy(annotations, p.scope.request.consentsFor(node.Node))
			child.Object.SetAnnotations(annotations)
		}
	}
}

// protectSetup keeps children from overwriting the labels and objects of an isolated namespace.
func (p *planner) protectSetup(plan *engine.Plan) {
	for _, key := range p.writer.setup.Protect(p.scope.request.subject(), plan) {
		if state := p.inventory.child(key); state.err == nil {
			state.err = rejection.ErrNameOfSetup
		}
	}
}

// denyNew finds the new children of a stored instance that can't be created, since the consumer has not accepted the claim for them.
func (p *planner) denyNew(ctx context.Context, plan *engine.Plan) {
	if !p.scope.mode.awaitsClaims {
		return // preflight has done it
	}
	unaccepted := p.scope.unaccepted(ctx)
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			state := p.inventory.child(child.Key)
			if child.Key.Target == v1alpha1.TargetConsumer && state.row < 0 && state.err == nil && unaccepted.Has(child.Key.GroupResource) {
				state.err = denied(child.Key.GroupResource)
			}
		}
	}
}
