package engine

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// PipelineID names the pipeline in expressions, and in what an instance waits for.
const PipelineID v1alpha1.NodeID = "pipeline"

// ErrEmptyAnswer is the cause of a Plan.PipelineError that PlanInput.AcceptEmpty would avoid. A mistake in a condition makes many
// functions answer nothing, without an error.
var ErrEmptyAnswer error = &BadAnswerError{
	Message: "the answer has no objects, but the instance has produced children that nobody has asked to remove: they are kept",
}

// production plans the produced nodes of one plan.
type production struct {
	*Pipeline
	*planner
	plan  *Plan
	input PlanInput
	// known is the child of each key that exists, is an orphan, or is about to be adopted.
	known map[string]v1alpha1.ObjectKey
	// done says that run has set objects or err.
	done    bool
	objects map[v1alpha1.NodeID][]producedObject
	err     error
	// override takes the place of any reply; may be nil.
	override   error
	connection connection
	isolating  isolating
}

// run finds the pipeline's answer. It is called when the first produced node is visited, or else after the last node.
func (r *production) run() error {
	if r.done {
		return r.err
	}
	r.done, r.known = true, r.knownChildren()
	answer, err := r.answer()
	if err == nil {
		r.objects, err = r.route(r.withConnection(answer))
	}
	var status map[string]any
	switch {
	case err == nil:
		r.plan.Answer, status = answer, copyObject(answer.Status)
		r.beginIsolating()
	case errors.As(err, &r.plan.pipelineWaiting):
		r.err = r.plan.pipelineWaiting
	default:
		r.plan.PipelineError = expressionError("", err)
		r.err = r.plan.PipelineError
	}
	r.evaluation.Answered(status, r.err)
	return r.err
}

func (r *production) answer() (*Answer, error) {
	call, err := r.call()
	if call == nil {
		return &Answer{}, err
	}
	r.plan.called = true
	switch reply, replied := r.input.Replies[call.Hash]; {
	case r.override != nil:
		return nil, r.override
	case !replied:
		r.plan.Call = call
		return nil, &Waiting{Node: PipelineID}
	case reply.Err == nil && reply.Answer != nil:
		return reply.Answer, nil
	case IsPipelineError(reply.Err):
		return nil, reply.Err
	default:
		return nil, &UnavailableError{Message: "its functions can't be called now", Cause: reply.Err}
	}
}

// IsPipelineError says whether an error is, or wraps, a FatalError, a BadAnswerError or an UnavailableError.
func IsPipelineError(err error) bool {
	return errors.As(err, new(*FatalError)) || errors.As(err, new(*BadAnswerError)) || IsUnavailable(err)
}

// IsUnavailable says whether an error is, or wraps, an UnavailableError.
func IsUnavailable(err error) bool { return errors.As(err, new(*UnavailableError)) }

// knownChildren finds the child of each key. While one child replaces another of the same key, that is the newer one.
func (r *production) knownChildren() map[string]v1alpha1.ObjectKey {
	known, ages := map[string]v1alpha1.ObjectKey{}, map[string]int{}
	add := func(key string, child v1alpha1.ObjectKey, age int) {
		other, has := known[key]
		if key != "" && (!has || cmp.Or(cmp.Compare(age, ages[key]), compareKeys(child, other)) < 0) {
			known[key], ages[key] = child, age
		}
	}
	const unrecorded, wanted, dropped, leaving = 0, 1, 2, 3
	for child, object := range r.input.Observed {
		switch row := r.storedRow(child); {
		case row.UID == "" && row.ProducedKey == "":
			if node := r.plan.Node(v1alpha1.NodeID(object.GetLabels()[v1alpha1.LabelNode])); node != nil && node.Produced {
				add(object.GetAnnotations()[v1alpha1.AnnotationProducedKey], child, unrecorded)
			}
		case row.UID == "":
			add(row.ProducedKey, child, unrecorded)
		case fate.IsLeaving(row):
			add(row.ProducedKey, child, leaving)
		case row.Cause != "" || storedReason(row) == v1alpha1.ReasonKeptForPipeline:
			add(row.ProducedKey, child, dropped)
		default:
			add(row.ProducedKey, child, wanted)
		}
	}
	for child, row := range r.storedRows() {
		if row.State == v1alpha1.StateOrphaned {
			add(row.ProducedKey, child, leaving)
		}
	}
	for key, adoption := range r.input.Adoptions {
		add(key, adoption.Child, unrecorded)
	}
	for key, child := range r.input.rekeyed {
		maps.DeleteFunc(known, func(_ string, other v1alpha1.ObjectKey) bool { return other == child })
		known[key] = child
	}
	return known
}

// rekeyed finds the planned children that exist, but were not sent to the functions under their keys.
func (r *production) rekeyed() map[string]v1alpha1.ObjectKey {
	found := map[string]v1alpha1.ObjectKey{}
	for i := range r.plan.Nodes {
		for _, child := range r.plan.Nodes[i].Children {
			if child.ProducedKey != "" && child.Observed != nil && r.known[child.ProducedKey] != child.Key {
				found[child.ProducedKey] = child.Key
			}
		}
	}
	return found
}

func compareKeys(a, b v1alpha1.ObjectKey) int {
	return cmp.Or(cmp.Compare(a.Target, b.Target), cmp.Compare(a.GroupResource.String(), b.GroupResource.String()), cmp.Compare(objectName(a), objectName(b)))
}

// addChildren gives a produced node its objects of the answer.
func (r *production) addChildren(node *NodePlan) (err error) {
	var objects []*unstructured.Unstructured
	defer func() { r.evaluation.Produced(node.ID, objects, err) }()
	if err := r.run(); err != nil {
		return err
	}
	place, err := r.evaluation.Desired(node.ID)
	if err != nil {
		return err
	}
	produced := r.objects[node.ID]
	for i := range produced {
		objects = append(objects, produced[i].object)
	}
	r.evaluation.Produced(node.ID, objects, nil) // it removes nulls, which must not count for the hash
	if err := r.checkCount(node, len(produced)); err != nil {
		return err
	}
	for i := range produced {
		each := &produced[i]
		v1alpha1.Annotate(each.object, v1alpha1.AnnotationProducedKey, each.key)
		if node.Composed {
			if err := r.addComposed(node, each, place[0].GetNamespace()); err != nil {
				return err
			}
			continue
		}
		each.object.SetNamespace(place[0].GetNamespace())
		_ = unstructured.SetNestedField(each.object.Object, r.composite(), "metadata", "labels", v1alpha1.LabelComposite) // clean has checked the maps
		isFinal := r.name(node.Node, each)
		if err := r.addChild(node, Child{Object: each.object, ProducedKey: each.key, verdict: each.ready}, isFinal); err != nil {
			return err
		}
	}
	return nil
}

// name names an object whose name isn't the function's to choose, and says whether it has done so. Many functions return the observed
// name: if krop added a hash to that again, each call would create another child.
func (r *production) name(node *Node, produced *producedObject) bool {
	if known, is := r.existing(node, produced.key); is {
		produced.object.SetName(known.Name)
		return true
	}
	if produced.object.GetName() != "" {
		return false
	}
	prefix := cmp.Or(produced.generateName, strings.ReplaceAll(r.naming.instance.GetName(), ".", "-"))
	produced.object.SetName(r.generatedName(node, prefix, produced.key))
	return true
}

// existing returns the known child of a key, if it has the node's plane and kind.
func (r *production) existing(node *Node, key string) (v1alpha1.ObjectKey, bool) {
	known, is := r.known[key]
	return known, is && known.Target == node.Target && known.GroupResource == node.GVR.GroupResource()
}

// generatedName leaves out the instance's UID, so that the next instance of the name finds a child that was kept.
func (r *production) generatedName(node *Node, prefix, key string) string {
	n := r.naming
	return shorten(node.Naming.Prefix+prefix, digest(
		n.program.Export.Cluster.String(), n.program.Blueprint, n.consumer.String(), n.instance.GetNamespace(), n.instance.GetName(), key,
	), cmp.Or(int(node.Naming.MaxLength), maxNameLength))
}

// finish runs the pipeline if no node has, and finds the nodes that have to keep their earlier children.
func (r *production) finish() {
	_ = r.run() // the plan has the error
	r.noteComposite()
	plan := r.plan
	isIncomplete := func(node NodePlan) bool { return node.Produced && (node.undecided() || !node.isWritten()) }
	if plan.Answer != nil && plan.Answer.Ready != VerdictNotReady && !slices.ContainsFunc(plan.Nodes, isIncomplete) {
		return
	}
	plan.incomplete = map[v1alpha1.NodeID]bool{}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		plan.incomplete[node.ID] = node.Produced && node.Outcome != Ignored ||
			!node.Produced && slices.ContainsFunc(node.DependsOn, func(id v1alpha1.NodeID) bool { return plan.incomplete[id] })
	}
}

// keepsForPipeline says whether a child stays although its node doesn't have it now. Functions leave objects out while they wait for
// others. Then templates lack what they make of these.
func (p *Plan) keepsForPipeline(node *NodePlan, row v1alpha1.ComposedResource) bool {
	return p.incomplete[node.ID] && (node.Produced || row.Cause == "")
}

func keptForPipeline(row v1alpha1.ComposedResource) string {
	return Describe(row) + " is no longer wanted, and is kept until the pipeline's answer is complete"
}

// dropsAll says whether an empty answer would delete children that nobody has asked to remove.
func (r *production) dropsAll() bool {
	plan, program := r.plan, r.naming.program
	if r.input.AcceptEmpty || !plan.called || plan.Answer == nil || len(plan.Answer.Objects) > 0 {
		return false
	}
	for child, row := range r.storedRows() {
		// An update that has made the child wait explains the answer too, although its data stays.
		isAsked := fate.IsLeaving(row) || fate.FollowsUpdate(row) || row.Cause == v1alpha1.CauseDataLossAllowed ||
			program.AllowDataLoss[row.ID] > max(RevisionOf(r.naming.instance), 1)
		if row.ProducedKey == "" || r.isLegacy() && composite.IsConnectionKey(row.ProducedKey) || r.input.Observed[child] == nil || isAsked {
			continue
		}
		own := plan.Node(program.CurrentID(v1alpha1.NodeID(row.ID)))
		if slices.ContainsFunc(plan.Nodes, func(node NodePlan) bool {
			return node.Produced && node.Outcome != Ignored && (own == nil && node.couldRender(row) || own != nil && own.ID == node.ID)
		}) {
			return true
		}
	}
	return false
}

// AwaitsPipeline says whether it is too early to say that a child is dropped, although the plan doesn't have it: the pipeline has
// failed, or has returned the child's key for a node that has to wait. id is that of the child's node in the plan's program.
func (p *Plan) AwaitsPipeline(id v1alpha1.NodeID, row v1alpha1.ComposedResource) bool {
	node := p.Node(id)
	switch {
	case node == nil || !p.incomplete[id] || !node.undecided() || !node.couldRender(row):
		return false
	case p.PipelineError != nil:
		return !errors.Is(p.PipelineError, ErrEmptyAnswer)
	default:
		return node.Produced && node.Outcome == Pending && p.Answer != nil && p.Answer.Objects[row.ProducedKey].Object != nil
	}
}

// CallsFunctions says whether the plan depends on the reply to a call.
func (p *Plan) CallsFunctions() bool { return p.called }

// pipelineReason is the reason of rows whose node has failed with this error; empty if that isn't the pipeline's.
func (p *Plan) pipelineReason(err *ExpressionError) string {
	switch {
	case err == nil || err != p.PipelineError:
		return ""
	case IsUnavailable(err):
		return v1alpha1.ReasonFunctionUnavailable
	default:
		return v1alpha1.ReasonPipelineFailed
	}
}

// WaitsForPipeline says whether a row's child can't be written while the pipeline fails. If it is gone, its row has no UID.
func WaitsForPipeline(row v1alpha1.ComposedResource) bool {
	return row.RunResult == "" && IsPipelineReason(row.Reason)
}

// IsPipelineReason says whether the reason of a row or of the condition Synced blames the pipeline.
func IsPipelineReason(reason string) bool {
	return reasons.Of(reason).Class == reasons.Pipeline
}

// addPipeline adds what keeps the instance from being ready, whether or not it has produced nodes.
func (v *rowSummary) addPipeline(plan *Plan) {
	switch {
	case plan.PipelineError != nil:
		v.failures = slices.Insert(v.failures, 0, Truncated(plan.PipelineError.Error()))
		v.pipelineReason = plan.pipelineReason(plan.PipelineError)
	case len(v.reasons) > 0:
	case plan.pipelineWaiting != nil:
		v.pending, v.reasons = true, []string{Truncated(plan.Explain(plan.pipelineWaiting))}
	case plan.lacksDetails != "":
		v.reasons = []string{Truncated(plan.lacksDetails)}
	case plan.Answer != nil && plan.Answer.Ready == VerdictNotReady:
		v.reasons = []string{"the pipeline reports that the instance is not ready yet"}
	}
}
