package graph

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// Objects are objects that the reader may see, by their identity.
type Objects map[v1alpha1.ObjectKey]*unstructured.Unstructured

// Options say what is known beside the instance, and how much is shown.
type Options struct {
	// Resource is the plural name of the instance's kind.
	Resource string
	// Known are children that the reader may see. They tell when they were created, and nested instances what they consist of.
	Known Objects
	// Unfolded shows every child of a resource. Otherwise many of them are folded into one node.
	Unfolded bool
}

// foldFrom is how many children of one resource are folded: fewer are read faster than a number.
const foldFrom = 6

// Of is the graph of an instance, which is not changed.
func Of(instance *unstructured.Unstructured, options Options) (*Graph, error) {
	status, err := statusOf(instance)
	if err != nil {
		return nil, err
	}
	builder := builder{options: options, host: status.Composition.Host, list: []Node{}, nodes: map[string][]string{}}
	builder.addReferences(status.Composition) // first: they are there before the instance
	for rows := range byResource(status.Composition.Resources) {
		if err := builder.add(rows); err != nil {
			return nil, err
		}
	}
	return &Graph{Instance: describe(instance, options.Resource, status), Nodes: builder.list, Edges: builder.edges(status.Composition)}, nil
}

// IsInstance says whether krop has composed the object.
func IsInstance(object *unstructured.Unstructured) bool { return engine.IsInstance(object) }

// Rows are the instance's inventory.
func Rows(instance *unstructured.Unstructured) ([]v1alpha1.ComposedResource, error) {
	status, err := statusOf(instance)
	if err != nil {
		return nil, err
	}
	return status.Composition.Resources, nil
}

// status is what krop writes into the status of an instance.
type status struct {
	Conditions  []metav1.Condition   `json:"conditions"`
	Composition v1alpha1.Composition `json:"composition"`
}

func statusOf(instance *unstructured.Unstructured) (*status, error) {
	fields, _, err := unstructured.NestedMap(instance.Object, "status")
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", instance.GetKind(), instance.GetName(), err)
	}
	own := map[string]any{}
	for _, name := range []string{"conditions", "composition"} {
		if value, set := fields[name]; set {
			own[name] = value
		}
	}
	out := &status{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(own, out); err != nil {
		return nil, fmt.Errorf("the status of %s %s is not krop's: %w", instance.GetKind(), instance.GetName(), err)
	}
	return out, nil
}

func describe(instance *unstructured.Unstructured, resource string, status *status) Instance {
	out := Instance{
		APIVersion: instance.GetAPIVersion(), Kind: instance.GetKind(), Resource: resource,
		Namespace: instance.GetNamespace(), Name: instance.GetName(),
		Ready: metav1.ConditionUnknown, State: readiness.StateOf(instance), CreatedAt: createdAt(instance),
		Protected: v1alpha1.IsProtected(instance), Revision: status.Composition.GraphRevision,
		pausedBy: v1alpha1.PausedBy(instance), statusWaitingFor: status.Composition.StatusWaitingFor,
		hasFinalizers: slices.ContainsFunc(v1alpha1.OthersFinalizers(instance), func(name string) bool { return !strings.HasPrefix(name, "agent."+v1alpha1.Prefix) }),
	}
	if previous := status.Composition.Previous; previous != nil {
		out.isRevisionUnproven = previous.Ready && previous.Stability != nil
	}
	out.isMoving = status.Composition.Move != nil
	out.isDefault = engine.WasCreatedByKrop(instance)
	out.hasLastSteps = status.Composition.BeforeDeletion != nil
	out.isDeleted = out.State == v1alpha1.SummaryDeleting || instance.GetDeletionTimestamp() != nil
	out.hasKropsFinalizer = slices.Contains(instance.GetFinalizers(), v1alpha1.Finalizer)
	out.runsLastSteps = out.State == v1alpha1.SummaryDeleting && status.runsLastSteps()
	// All children are ready says nothing new of a ready instance; that it keeps an earlier revision does.
	if ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady); ready != nil {
		out.Ready, out.reason, out.Message = ready.Status, ready.Reason, ready.Message
	}
	for _, condition := range status.Conditions {
		if condition.Type == v1alpha1.ConditionResponsive && condition.Reason == v1alpha1.ReasonChangesTooOften {
			out.Throttled = condition.Message
		}
		if condition.Type == v1alpha1.ConditionSynced && engine.IsPipelineReason(condition.Reason) {
			out.PipelineReason = condition.Reason
		}
		if reasons.IsNotice(condition) && condition.Message != out.Message {
			out.notices += describeNotice(condition)
		}
		if condition.Type == v1alpha1.ConditionDataRecreated && condition.Reason == v1alpha1.ReasonRecreated {
			out.DataRecreated = condition.Message
		}
		if condition.Type == v1alpha1.ConditionReady && condition.Reason == v1alpha1.ReasonHeld {
			out.Hold = status.Composition.Hold
		}
		if condition.Reason == v1alpha1.ReasonOrphaned {
			out.Orphaned, out.Message = true, condition.Message
			return out
		}
	}
	progressing := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionProgressing)
	if progressing == nil {
		return out
	}
	out.Paused = progressing.Reason == v1alpha1.ReasonPaused
	keepsRevision := progressing.Reason == v1alpha1.ReasonClaimNotAccepted || progressing.Reason == v1alpha1.ReasonRevisionRejected
	if out.Paused || out.Ready == metav1.ConditionTrue && keepsRevision {
		out.reason, out.Message = progressing.Reason, progressing.Message
	}
	return out
}

func createdAt(object *unstructured.Unstructured) *metav1.Time {
	if created := object.GetCreationTimestamp(); !created.IsZero() {
		return &created
	}
	return nil
}

// byResource yields the rows of one resource of the blueprint after the other.
func byResource(rows []v1alpha1.ComposedResource) func(yield func([]v1alpha1.ComposedResource) bool) {
	return func(yield func([]v1alpha1.ComposedResource) bool) {
		seen := map[string]bool{}
		for _, row := range rows {
			if seen[row.ID] {
				continue
			}
			seen[row.ID] = true
			var of []v1alpha1.ComposedResource
			for _, other := range rows {
				if other.ID == row.ID {
					of = append(of, other)
				}
			}
			if !yield(of) {
				return
			}
		}
	}
}

// builder collects nodes.
type builder struct {
	options Options
	host    string
	list    []Node
	// nodes are the ids of the nodes of each resource.
	nodes map[string][]string
}

func (b *builder) append(node Node) {
	if node.Plane == v1alpha1.TargetHost {
		node.Host = b.host
	}
	b.list = append(b.list, node)
	b.nodes[node.ResourceID] = append(b.nodes[node.ResourceID], node.ID)
}

// add adds the nodes of one resource.
func (b *builder) add(rows []v1alpha1.ComposedResource) error {
	wanted := slices.DeleteFunc(slices.Clone(rows), func(row v1alpha1.ComposedResource) bool { return row.State == v1alpha1.StateOrphaned })
	if len(wanted) >= foldFrom && !b.options.Unfolded {
		b.append(folded(wanted)) // orphans would look like children that are not ready
		rows = slices.DeleteFunc(rows, func(row v1alpha1.ComposedResource) bool {
			return row.State != v1alpha1.StateOrphaned && !isMissing(row)
		})
	}
	for _, row := range rows {
		node, err := b.node(row)
		if err != nil {
			return err
		}
		if len(rows) > 1 || len(b.nodes[row.ID]) > 0 { // a resource that is only read by now may have had a child
			node.ID = strings.Join(slices.DeleteFunc([]string{row.ID, row.Namespace, row.Name}, func(part string) bool { return part == "" }), "/")
		}
		b.append(node)
	}
	return nil
}

func nodeOf(row v1alpha1.ComposedResource) Node {
	return Node{
		ID: row.ID, ResourceID: row.ID, Plane: row.Target,
		APIVersion: row.APIVersion, Kind: row.Kind, Resource: row.Resource, Namespace: row.Namespace, Name: row.Name,
		State: row.State, Health: healthOf(row.State), Message: row.Message, WaitingFor: row.WaitingFor, Reason: row.Reason, Key: row.ProducedKey,
		Missing: isMissing(row), details: row.Details,
	}
}

func (b *builder) node(row v1alpha1.ComposedResource) (Node, error) {
	node := nodeOf(row)
	isFollowed := row.State != v1alpha1.StateDeleting && row.State != v1alpha1.StateOrphaned
	if isFollowed && len(row.Workloads) > 0 {
		node.Workloads = &row.Workloads
	}
	child := b.options.Known[row.Key()]
	if child == nil || row.UID != "" && child.GetUID() != row.UID {
		return node, nil
	}
	node.CreatedAt = createdAt(child)
	if !IsInstance(child) {
		return node, nil
	}
	nested := b.options
	nested.Resource = row.Resource
	var err error
	node.Graph, err = Of(child, nested)
	return node, err
}

func healthOf(state v1alpha1.State) Health {
	switch state {
	case v1alpha1.StateReady:
		return Healthy
	case v1alpha1.StateFailed, v1alpha1.StateUnhealthy:
		return Unhealthy
	case v1alpha1.StateIgnored, v1alpha1.StateOrphaned:
		return Ignored
	default:
		return Progressing
	}
}

// urgency orders states: what a reader has to see first is the highest.
var urgency = []v1alpha1.State{
	v1alpha1.StateIgnored, v1alpha1.StateReady, v1alpha1.StateDeleting, v1alpha1.StateApplied,
	v1alpha1.StateUnverified, v1alpha1.StatePending, v1alpha1.StateUnhealthy, v1alpha1.StateFailed,
}

// folded is one node for many children. It has the state of the most urgent one, and its message names that.
func folded(rows []v1alpha1.ComposedResource) Node {
	first := slices.MaxFunc(rows, func(a, b v1alpha1.ComposedResource) int {
		return cmp.Compare(slices.Index(urgency, a.State), slices.Index(urgency, b.State))
	})
	node := Node{
		ID: first.ID, ResourceID: first.ID, Plane: first.Target, APIVersion: first.APIVersion, Kind: first.Kind, Resource: first.Resource,
		State: first.State, Health: healthOf(first.State), Message: first.Message, WaitingFor: first.WaitingFor, Reason: first.Reason,
		Collection: &Collection{Total: len(rows)}, details: first.Details,
	}
	if first.State == v1alpha1.StateFailed && !node.blamesPipeline() {
		node.Message = engine.Describe(first) + ": " + first.Message
	}
	for _, row := range rows {
		if row.State == v1alpha1.StateReady {
			node.Collection.Ready++
		}
	}
	if !slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.Namespace != first.Namespace }) {
		node.Namespace = first.Namespace
	}
	return node
}
