package engine

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// source needs a pipeline with a composite.
func (r *production) source() composite.Source {
	n := r.naming
	return composite.Source{
		Provider: n.program.Export.Cluster, Blueprint: n.program.Blueprint, Consumer: n.consumer, Instance: n.instance,
		Composite: *r.Composite, Shown: r.shown,
	}
}

// identity needs a pipeline with a composite.
func (r *production) identity() v1alpha1.CompositeIdentity {
	if r.plan.Composite == nil {
		r.plan.Composite = new(r.source().Identity())
	}
	return *r.plan.Composite
}

// shown is the namespace that functions see for one of the consumer.
func (r *production) shown(namespace string) string {
	switch own := r.naming.isolation(); {
	case r.View.InWorkspace:
		return namespace
	case r.View.Shared != "":
		return r.View.Shared
	case own.Has(namespace) && namespace != r.naming.instance.GetNamespace(): // a parent has passed it on
		return namespace
	default:
		return own.Namespace(namespace)
	}
}

// home is the namespace that functions see as the instance's: that of the composite, of its claim, or else the isolated one.
func (r *production) home() string {
	identity := r.identity()
	return cmp.Or(identity.Namespace, identity.ClaimNamespace, r.shown(r.naming.instance.GetNamespace()))
}

// noteComposite tells the plan what functions see.
func (r *production) noteComposite() {
	if r.Composite == nil {
		return
	}
	own, home := r.naming.isolation(), r.home()
	if !r.naming.program.Isolates {
		return
	}
	if own.Has(home) {
		r.plan.HostNamespaces = append(r.plan.HostNamespaces, home)
	}
	// Connection Secrets go there by default.
	if ofInstance := own.Namespace(r.naming.instance.GetNamespace()); ofInstance != home && r.Composite.Scope != v1alpha1.CompositeNamespaced {
		r.plan.HostNamespaces = append(r.plan.HostNamespaces, ofInstance)
	}
	slices.Sort(r.plan.HostNamespaces)
	r.plan.HostNamespaces = slices.Compact(r.plan.HostNamespaces)
}

// showAtHome moves the copy of an object that is beside the instance into the namespace in which functions see the instance.
func (r *production) showAtHome(target v1alpha1.Target, sent *unstructured.Unstructured) {
	if own := r.naming.instance.GetNamespace(); r.Composite != nil && target == v1alpha1.TargetConsumer && own != "" && sent.GetNamespace() == own {
		sent.SetNamespace(r.home())
	}
}

// showReadsAtHome lets functions find objects of the workspace in the composite's namespace. It leaves a kind that is also read on a
// shared plane, or the consumer's object could pass for the provider's.
func (r *production) showReadsAtHome(node *Node, sent []*unstructured.Unstructured) {
	isOfProvider := func(id v1alpha1.NodeID) bool {
		other := r.plan.Node(id)
		return other.GVK == node.GVK && other.Target != v1alpha1.TargetConsumer
	}
	if node.Namespace != "" || slices.ContainsFunc(r.Reads, isOfProvider) {
		return
	}
	for _, object := range sent {
		r.showAtHome(node.Target, object)
	}
}

// readAtHome points what the pipeline reads in the instance's isolated namespace to the composite's. The two differ after a takeover, and
// below a claim. The production may be nil.
func (r *production) readAtHome(node *Node, reference *Reference) {
	if r == nil || r.Composite == nil || !node.Isolated || reference.Namespace != r.naming.isolation().Namespace(r.naming.instance.GetNamespace()) {
		return
	}
	requires := func(step PipelineStep) bool {
		return slices.Contains(slices.Collect(maps.Values(step.RequiredResources)), node.ID)
	}
	if slices.Contains(r.Reads, node.ID) || slices.ContainsFunc(r.Steps, requires) {
		reference.Namespace = r.home()
	}
}

// addComposed adds an object of the answer by Crossplane's rules. written is the namespace that its resource renders.
func (r *production) addComposed(node *NodePlan, produced *producedObject, written string) error {
	object := produced.object
	object.SetLabels(labels.Merge(object.GetLabels(), composite.Labels(r.identity())))
	if !composite.Composes(r.Schemas[node.GVK]) {
		r.source().SelectSiblings(object.Object)
	}
	object.SetNamespace(r.namespaceOf(node.Node, produced, written))
	child := Child{Object: object, ProducedKey: produced.key, verdict: produced.ready}
	known, exists := r.existing(node.Node, produced.key)
	generated := r.composedName(node.Node, produced)
	isNamedByConsumer := produced.key == v1alpha1.KeyConnectionSecret || produced.key == composite.KeyClaimSecret
	switch {
	case exists && (!isNamedByConsumer || object.GetName() == ""):
		object.SetName(known.Name)
		if node.Namespaced && known.Namespace != "" && (!node.SetsNamespace || composite.TakenOver(r.naming.instance) != nil) {
			object.SetNamespace(known.Namespace)
		}
	case object.GetName() == "":
		object.SetName(generated)
	}
	child.GeneratedName = object.GetName() == generated
	if !r.staysOutside(node.Node, object) {
		if err := r.naming.placeChild(node.Node, object); err != nil {
			return err
		}
	}
	r.isolate(node.Node, produced)
	return r.addPlaced(node, child, true)
}

// composedName gives a child in the workspace a tag: it may be a nested instance, whose composite then has the same name.
func (r *production) composedName(node *Node, produced *producedObject) string {
	source := r.source()
	prefix := cmp.Or(produced.generateName, strings.ReplaceAll(source.Untagged(source.Instance.GetName()), ".", "-"))
	if node.Target == v1alpha1.TargetConsumer {
		return source.Tagged(prefix, produced.key)
	}
	return r.generatedName(node, prefix, produced.key)
}

// namespaceOf returns the namespace of a new child, before it is mapped to an isolated one.
func (r *production) namespaceOf(node *Node, produced *producedObject, written string) string {
	own, chosen := r.naming.instance.GetNamespace(), produced.object.GetNamespace()
	if r.Composite.Scope == v1alpha1.CompositeNamespaced {
		chosen = r.home()
	}
	switch {
	case !node.Namespaced:
		return ""
	case node.SetsNamespace:
		return written
	case node.Isolated:
		return cmp.Or(chosen, r.home())
	case node.Target != v1alpha1.TargetConsumer:
		return chosen
	case own != "" && (chosen == "" || chosen == r.home() || produced.key == v1alpha1.KeyConnectionSecret):
		return own
	case r.naming.isolation().Has(chosen):
		return cmp.Or(r.naming.isolation().ofConsumer(chosen), metav1.NamespaceDefault)
	default:
		return chosen
	}
}

// staysOutside says whether an object of an isolated node is, or is in, a namespace of a composite that was taken over.
func (r *production) staysOutside(node *Node, object *unstructured.Unstructured) bool {
	of := func(node *Node, namespace, name string) string {
		if node.isNamespace() {
			return name
		}
		return namespace
	}
	namespace := of(node, object.GetNamespace(), object.GetName())
	if !node.Isolated || namespace == "" || IsIsolatedNamespace(namespace) || composite.TakenOver(r.naming.instance) == nil {
		return false
	}
	for id, objects := range r.objects {
		other := r.plan.Node(id).Node
		for i := range objects {
			if known, exists := r.existing(other, objects[i].key); exists && other.Isolated && of(other, known.Namespace, known.Name) == namespace {
				return true
			}
		}
	}
	return namespace == r.home()
}
