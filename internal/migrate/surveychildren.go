package migrate

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/uuid"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

// surveyChildren finds an instance's children, and compares them with what krop will plan.
func (m *migration) surveyChildren(ctx context.Context, program *engine.Program, key v1alpha1.InstanceKey, i *instance) error {
	observed, err := m.findChildren(ctx, program, key, i)
	if err != nil || i.Done {
		return err
	}
	next := i.successor()
	next.SetUID(uuid.NewUUID())
	next.SetCreationTimestamp(metav1.Now())
	next.SetGeneration(1)
	plan, err := m.plan(ctx, program, key, next, observed)
	if err != nil {
		return err
	}
	wanted := sets.New[types.UID]()
	for _, node := range plan.Nodes {
		if node.Err != nil {
			m.blockers.add("Correct %s: %v", i, node.Err)
		}
		for _, planned := range node.Children {
			if planned.Observed != nil {
				wanted.Insert(planned.Observed.GetUID())
			} else if err := m.checkMissing(ctx, key, i, location{node.Target, node.GVR, planned.Key.Namespace, planned.Key.Name}); err != nil {
				return err
			}
		}
	}
	m.classifyChildren(i, plan, wanted)
	return m.checkNamespaces(ctx, key, i, plan)
}

// checkNamespaces blocks if an instance needs a closed namespace of the shared host. It keeps those in which it has a child, but nothing
// can prove to krop that it has only read in one.
func (m *migration) checkNamespaces(ctx context.Context, key v1alpha1.InstanceKey, i *instance, plan *engine.Plan) error {
	needed := sets.New[string]()
	for _, node := range plan.Nodes {
		if node.Target != v1alpha1.TargetHost || plan.Host != "" {
			continue
		}
		if node.Reference != nil {
			needed.Insert(node.Reference.Namespace)
		}
		for _, object := range node.Found {
			needed.Insert(object.GetNamespace())
		}
		for _, planned := range node.Children {
			needed.Insert(planned.Key.Namespace)
		}
	}
	for _, c := range i.Children {
		if c.Target == v1alpha1.TargetHost {
			needed.Delete(c.Namespace)
		}
	}
	gate := sharedhost.NewGate(m.planes)
	for _, namespace := range sets.List(needed) {
		switch err := gate.Check(ctx, key.Export.Cluster, namespace); {
		case sharedhost.IsRefusal(err):
			m.blockers.add("%s uses a namespace in which it has no child, and %v.", i, err)
		case err != nil && !plane.IsGone(err):
			return err
		}
	}
	return nil
}

// findChildren trusts the labels on shared planes: consumers choose neither their cluster nor an instance's UID, and
// krop-controller has put both over the labels of templates.
func (m *migration) findChildren(ctx context.Context, program *engine.Program, key v1alpha1.InstanceKey, i *instance) (engine.Observed, error) {
	selector := fmt.Sprintf("%s=%s,%s=%s,!%s", v1alpha1.LabelInstanceUID, i.Object.GetUID(), v1alpha1.LabelConsumerCluster, key.Cluster, labelLiveness)
	observed, listed := engine.Observed{}, sets.New[v1alpha1.ObjectKey]()
	for _, node := range program.Nodes {
		at := location{Target: node.Target, Resource: node.GVR}
		if node.External || listed.Has(at.key()) {
			continue
		}
		listed.Insert(at.key())
		objects, err := m.list(ctx, key, at, selector)
		if err != nil {
			return nil, err
		}
		for _, object := range objects {
			at.Namespace, at.Name = object.GetNamespace(), object.GetName()
			observed[at.key()] = object
			i.Children = append(i.Children, child{location: at, Metadata: metav1.ObjectMeta{
				UID: object.GetUID(), Labels: object.GetLabels(), OwnerReferences: object.GetOwnerReferences(), ManagedFields: object.GetManagedFields(),
			}})
		}
	}
	return observed, nil
}

// plan reads what the instance refers to, until the plan needs nothing more.
func (m *migration) plan(ctx context.Context, program *engine.Program, key v1alpha1.InstanceKey, object *unstructured.Unstructured, observed engine.Observed) (*engine.Plan, error) {
	read := engine.ReadResults{}
	for {
		plan, known := program.Plan(object, key.Cluster, observed, read), len(read)
		for _, node := range plan.Nodes {
			if node.Reference == nil {
				continue
			}
			if _, done := read[node.Reference.Key()]; !done {
				objects, err := m.readReference(ctx, key, node.Reference)
				if err != nil {
					return nil, err
				}
				read[node.Reference.Key()] = engine.ReadResult{Objects: objects}
			}
		}
		if len(read) == known {
			return plan, nil
		}
	}
}

func (m *migration) readReference(ctx context.Context, key v1alpha1.InstanceKey, reference *engine.Reference) ([]*unstructured.Unstructured, error) {
	at := location{reference.Target, reference.GVR, reference.Namespace, reference.Name}
	if reference.Selector != nil {
		return m.selected(ctx, key, reference)
	}
	object, _, err := m.get(ctx, key, at)
	if object == nil {
		return nil, err
	}
	return []*unstructured.Unstructured{object}, err
}

// checkMissing reports a child that krop wants, and that the instance doesn't have.
func (m *migration) checkMissing(ctx context.Context, key v1alpha1.InstanceKey, i *instance, at location) error {
	switch other, _, err := m.get(ctx, key, at); {
	case err != nil:
		return err
	case other != nil:
		m.blockers.add("%s needs %s, which is not labelled as its child. Instances of krop cannot share a child.", i, at)
	default:
		m.changes.add("%s gets a new child %s. None with its labels was found.", i, at)
	}
	return nil
}

// classifyChildren reports the children that krop doesn't want now, and drops objects to which somebody has only copied the labels.
func (m *migration) classifyChildren(i *instance, plan *engine.Plan, wanted sets.Set[types.UID]) {
	var children []child
	for _, c := range i.Children {
		switch c.Wanted = wanted.Has(c.Metadata.UID); {
		case c.Wanted:
		case slices.ContainsFunc(plan.Nodes, c.mayBeOf):
			m.notes.add("%s waits for something. It takes %s when it needs it.", i, c)
		case slices.ContainsFunc(c.Metadata.ManagedFields, func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == oldManager }):
			m.changes.add("%s no longer needs %s. It stays, and nobody manages it.", i, c)
		default:
			continue
		}
		children = append(children, c)
	}
	i.Children = children
}

func (c child) mayBeOf(node engine.NodePlan) bool {
	return node.Outcome == engine.Pending && !node.External && node.Target == c.Target && node.GVR.GroupResource() == c.Resource.GroupResource()
}
