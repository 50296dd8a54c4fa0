package engine

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// Plan plans what the instance should consist of. observed has the instance's existing children (see OwnedBy), or results of dry
// runs. read has the objects that its references have found. Expressions can read both.
//
// The instance needs name, namespace, uid, creationTimestamp and generation. It is not changed. If a node is Pending or Failed,
// only the nodes that depend on it have to wait.
func (p *Program) Plan(instance *unstructured.Unstructured, consumer logicalcluster.Name, observed Observed, read ReadResults) *Plan {
	return p.PlanWith(instance, consumer, PlanInput{Observed: observed, Read: read})
}

// PlanWith is Plan for programs that may have a pipeline. While the plan has a Call, the caller runs it, adds the reply to the input
// under the call's hash, and plans again.
func (p *Program) PlanWith(instance *unstructured.Unstructured, consumer logicalcluster.Name, input PlanInput) *Plan {
	plan, produced := p.plan(instance, consumer, input, nil)
	if produced == nil {
		return plan
	}
	// The functions took such children for missing, and may have given them new passwords. So they are asked again.
	if input.rekeyed = produced.rekeyed(); len(input.rekeyed) > 0 {
		plan, produced = p.plan(instance, consumer, input, nil)
	}
	if produced.dropsAll() {
		plan, _ = p.plan(instance, consumer, input, ErrEmptyAnswer)
	}
	return plan
}

// plan visits all nodes. If override isn't nil, the pipeline fails with it. The production is nil without a pipeline.
func (p *Program) plan(instance *unstructured.Unstructured, consumer logicalcluster.Name, input PlanInput, override error) (*Plan, *production) {
	plan := &Plan{Nodes: make([]NodePlan, len(p.Nodes)), observed: input.Observed, found: input.Found, secrets: redactorOf(input.Observed, input.Read)}
	for i := range p.Nodes {
		plan.Nodes[i].Node = &p.Nodes[i]
	}
	plan.evaluation, plan.startError = p.Graph.Start(withConsumer(instance, consumer))
	if plan.startError == nil {
		plan.evaluation.StopIf(input.Abandoned)
		if input.DryRun {
			plan.evaluation.OnlyCheck()
		}
	}
	p.chooseHost(plan, instance, consumer, input)
	planner := &planner{
		host:       plan.Host,
		hostError:  plan.HostError,
		evaluation: plan.evaluation,
		naming:     naming{program: p, consumer: consumer, instance: instance, moved: composite.Moved(instance)},
		adoptions:  input.Adoptions,
		observed:   input.Observed,
		standIns:   input.StandIns,
		installed:  input.Installed,
		read:       input.Read,
		create:     input.Create,
		identities: make(map[v1alpha1.ObjectKey]v1alpha1.NodeID),
		limits:     p.Limits,
		nodes:      plan.Nodes,
		safeguards: p.safeguardsOf(instance),
	}
	for i := range plan.Nodes {
		planner.classifyNode(&plan.Nodes[i])
	}
	if plan.startError != nil {
		planner.failAll(plan, input)
		return plan, nil
	}
	plan.evaluation.NameWith(planner.naming.final)
	if p.Pipeline != nil && input.Deleting == nil {
		planner.production = &production{Pipeline: p.Pipeline, planner: planner, plan: plan, input: input, override: override}
	}
	if input.Deleting != nil {
		planner.planSteps(plan, input)
		planner.listGuarded()
		return plan, nil
	}
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.BeforeDeletion > 0 {
			node.Outcome = Ignored
		} else {
			planner.visit(node)
			planner.observeHeldBack(node)
		}
	}
	if planner.production != nil {
		planner.production.finish()
	}
	if !input.DryRun { // that checks what the children are to become
		planner.delaySelectors()
	}
	plan.HostNamespaces = append(plan.HostNamespaces, planner.written...)
	planner.listGuarded()
	planner.classifyChildren()
	plan.Status, plan.StatusWaiting, plan.StatusError = plan.evaluation.Status()
	return plan, planner.production
}

// Conditions evaluates the author's conditions, and adds those of functions. own are krop's conditions, which they can read. If some can't be evaluated, unknown
// has the status and the reason for all conditions that are missing in the result. err says which ones failed.
func (p *Plan) Conditions(own []Condition) (conditions []Condition, unknown *Condition, err error) {
	if p.startError != nil {
		err = p.startFailure("")
		return nil, UnknownCondition(v1alpha1.ReasonFailed, err.Error()), err
	}
	conditions, pending, err := p.evaluation.Conditions(own)
	switch {
	case err != nil:
		unknown = UnknownCondition(v1alpha1.ReasonFailed, err.Error())
	case p.PipelineError != nil:
		unknown = UnknownCondition(v1alpha1.ReasonFailed, p.PipelineError.Error())
	case p.pipelineWaiting != nil:
		unknown = UnknownCondition(v1alpha1.ReasonPending, p.Explain(p.pipelineWaiting))
	case len(pending) > 0:
		reasons := make([]string, 0, len(pending))
		for _, waiting := range pending {
			reasons = append(reasons, p.Explain(waiting))
		}
		unknown = UnknownCondition(v1alpha1.ReasonPending, several(reasons))
	}
	return p.Answer.joinConditions(conditions), unknown, err
}

// UnknownCondition is what becomes of conditions that can't be evaluated, without their type.
func UnknownCondition(reason, message string) *Condition {
	return &Condition{Status: conditionUnknown, Reason: reason, Message: Truncated(message)}
}

// Node is the plan of one node, nil if the program has none of this id.
func (p *Plan) Node(id v1alpha1.NodeID) *NodePlan {
	for i := range p.Nodes {
		if p.Nodes[i].ID == id {
			return &p.Nodes[i]
		}
	}
	return nil
}

// planner visits a program's nodes in order.
type planner struct {
	evaluation Evaluation
	host       string
	hostError  *ExpressionError
	naming     naming
	safeguards fate.Instance
	observed   Observed
	standIns   Observed
	installed  map[v1alpha1.ObjectKey]*readiness.Installed
	read       ReadResults
	adoptions  map[string]Adoption
	// written are the isolated namespaces into which the children's controllers write.
	written    []string
	identities map[v1alpha1.ObjectKey]v1alpha1.NodeID
	// inventory is the approximate size of the inventory so far, in bytes.
	inventory int
	limits    budget.Limits
	nodes     []NodePlan
	// stored is the instance's inventory; nil until it is needed.
	stored map[v1alpha1.ObjectKey]v1alpha1.ComposedResource
	// byNode is nil until existingOf needs it.
	byNode map[v1alpha1.NodeID][]v1alpha1.ObjectKey
	create func(node *NodePlan, child int) *unstructured.Unstructured
	// production is nil if the program has no pipeline.
	production *production
}

func (p *planner) visit(node *NodePlan) {
	ignored, err := p.evaluation.Ignored(node.ID)
	switch {
	case err != nil:
		node.decide(err)
		return
	case ignored:
		node.Outcome = Ignored
		return
	case node.Target == v1alpha1.TargetHost && p.hostError != nil:
		node.decide(p.hostError)
		return
	case node.External:
		p.planReference(node)
		return
	}
	if err := p.addChildren(node); err != nil {
		node.Children = nil
		node.decide(err)
		return
	}
	node.Outcome = Desired
	for i := range node.Children {
		if child := &node.Children[i]; p.create != nil && child.Observed == nil {
			child.Observed = p.create(node, i)
		}
	}
	p.observe(node)
}

func (p *planner) addChildren(node *NodePlan) error {
	if node.Produced {
		return p.production.addChildren(node)
	}
	objects, err := p.evaluation.Desired(node.ID)
	if err != nil {
		return err
	}
	if err := p.checkCount(node, len(objects)); err != nil {
		return err
	}
	for _, object := range objects {
		if err := p.addChild(node, Child{Object: object}, false); err != nil {
			return err
		}
	}
	return nil
}

// checkCount makes room for the children of a node, unless the instance would have too many. Nodes are counted in the program's order.
func (p *planner) checkCount(node *NodePlan, children int) error {
	if err := p.limits.Check(budget.Children, len(p.identities)+children); err != nil {
		return err
	}
	node.Children = make([]Child, 0, children)
	return nil
}

// addChild names and labels the child's object. It does so in place, since other expressions may read it. A final name gets no hash.
func (p *planner) addChild(node *NodePlan, child Child, isFinal bool) error {
	object := child.Object
	if object.GetName() == "" {
		return errors.New("metadata.name is empty")
	}
	if err := p.naming.placeChild(node.Node, object); err != nil {
		return err
	}
	return p.addPlaced(node, child, isFinal)
}

// addPlaced is addChild for an object that has its final namespace.
func (p *planner) addPlaced(node *NodePlan, child Child, isFinal bool) error {
	object := child.Object
	if node.Namespaced && object.GetNamespace() == "" {
		return errors.New("metadata.namespace is empty")
	}
	if !isFinal {
		object.SetName(p.naming.child(node.Node, object.GetName()))
	}
	key := v1alpha1.ObjectKey{
		Target:        node.Target,
		GroupResource: node.GVR.GroupResource(),
		Namespace:     object.GetNamespace(),
		Name:          object.GetName(),
	}
	if err := p.checkIdentity(node, key, child.ProducedKey); err != nil {
		return err
	}
	if err := p.cleanMetadata(node, key, object); err != nil {
		return err
	}
	if err := p.isolateReferences(node, key, object); err != nil {
		return err
	}
	child.Key, child.Observed, child.Run = key, p.observed[key], runOf(node.Node, object)
	child.standIn, child.installed = p.standIns[key], p.installed[key]
	p.naming.mark(node.Node, object)
	p.inventory += len(child.ProducedKey)
	if err := p.checkSize(node, object); err != nil {
		return err
	}
	if node.UpdatePolicy.Replaces() {
		child.hashed = node.WithExternal(object, nil).DeepCopy()
	}
	p.planRun(node, &child)
	node.Children = append(node.Children, child)
	return nil
}

// checkIdentity rejects a second child with the same identity, since two nodes would overwrite each other's changes forever.
func (p *planner) checkIdentity(node *NodePlan, key v1alpha1.ObjectKey, producedKey string) error {
	if other, taken := p.identities[key]; taken {
		if first := p.producedKeyOf(key); first != "" && producedKey != "" {
			return fmt.Errorf("the keys %q and %q of the pipeline's answer are the same object: %s %s on the %s plane", first, producedKey, key.GroupResource, objectName(key), key.Target)
		}
		return fmt.Errorf("creates %s %s on the %s plane, but resource %q creates the same object", key.GroupResource, objectName(key), key.Target, other)
	}
	p.identities[key] = node.ID
	return nil
}

// producedKeyOf is empty unless the child is planned and produced.
func (p *planner) producedKeyOf(key v1alpha1.ObjectKey) string {
	for i := range p.nodes {
		for _, child := range p.nodes[i].Children {
			if child.Key == key {
				return child.ProducedKey
			}
		}
	}
	return ""
}

// checkSize rejects a child that is too large for API servers, or for which the inventory has no room.
func (p *planner) checkSize(node *NodePlan, object *unstructured.Unstructured) error {
	size := JSONSize(object.Object)
	if size > p.limits.Of(budget.ChildBytes) {
		return p.limits.Exceeded(budget.ChildBytes, fmt.Sprintf("%s has %d bytes", object.GetName(), size))
	}
	if p.inventory += rowSize(node, object); node.UpdatePolicy == v1alpha1.UpdateRunOnce {
		p.inventory += maxRunResult
	}
	return p.limits.Check(budget.InventoryBytes, p.inventory)
}

// rowFields is the size of a row in the inventory without names: keys, UID, state, policy and wave. Messages and dependsOn don't
// count, since they are left out where the instance would be too large with them.
const rowFields = 260

func rowSize(node *NodePlan, object *unstructured.Unstructured) int {
	return rowFields + len(node.ID) + len(node.Target) + len(node.GVK.Group) + len(node.GVK.Version) + len(node.GVK.Kind) +
		len(node.GVR.Resource) + len(object.GetNamespace()) + len(object.GetName())
}

func objectName(key v1alpha1.ObjectKey) string {
	if key.Namespace == "" {
		return key.Name
	}
	return key.Namespace + "/" + key.Name
}

// observe makes the existing children available to other expressions, and checks whether they are ready.
func (p *planner) observe(node *NodePlan) {
	present := make([]*unstructured.Unstructured, 0, len(node.Children))
	for _, child := range node.Children {
		if object := cmp.Or(child.Observed, child.standIn); object != nil {
			present = append(present, object)
		}
	}
	p.evaluation.Observe(node.ID, allAsRunning(present))
	if len(present) == len(node.Children) {
		p.checkReadiness(node)
	}
}

// checkReadiness evaluates the readiness of a node whose objects all exist.
func (p *planner) checkReadiness(node *NodePlan) {
	switch err := p.evaluation.Ready(node.ID); {
	case err == nil:
		node.Ready = true
	case errors.As(err, &node.Waiting):
		node.setElementReadiness(p.evaluation.ReadyElements(node.ID))
	default:
		node.Err = expressionError(node.ID, err)
	}
}

// setElementReadiness records the readiness of each object of a list that isn't ready.
func (n *NodePlan) setElementReadiness(elements []error) {
	for i, err := range elements[:min(len(elements), len(n.Children))] {
		n.Children[i].Ready = err == nil
		errors.As(err, &n.Children[i].Waiting)
	}
}

// planReference renders an external node's reference. The node is Pending until its object was read; a selector may match
// nothing.
func (p *planner) planReference(node *NodePlan) {
	reference, err := p.evaluation.Reference(node.ID)
	if err == nil {
		err = p.naming.place(node.Node, &reference.Namespace, &reference.Name)
	}
	if err != nil {
		node.decide(err)
		return
	}
	if reference.Target, reference.GVR = node.Target, node.GVR; node.Target == v1alpha1.TargetHost {
		reference.Host = p.host
	}
	p.production.readAtHome(node.Node, reference)
	node.Reference = reference
	reading, tried := p.read[reference.Key()]
	read := tried && reading.Failure == ""
	if node.Unreadable = reading.Failure; read {
		node.Found = reading.Objects
		p.evaluation.Observe(node.ID, allAsRunning(node.Found))
	}
	if p.checkReadiness(node); !read || !node.Selects && len(node.Found) == 0 {
		node.Outcome = Pending
		return
	}
	node.Outcome = Desired
}

// decide sets the outcome to Pending or Failed, depending on the error.
func (n *NodePlan) decide(err error) {
	if errors.As(err, &n.Waiting) {
		n.Outcome = Pending
		return
	}
	n.Outcome = Failed
	n.Err = expressionError(n.ID, err)
}

func expressionError(id v1alpha1.NodeID, err error) *ExpressionError {
	var failure *ExpressionError
	if errors.As(err, &failure) {
		return failure
	}
	return &ExpressionError{Node: id, Message: err.Error(), Cause: err}
}
