package engine

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// This file decides to which children the option isolate applies. Each child records that itself, since it may outlive krop's storage.

// isolating is what a plan knows about the option.
type isolating struct {
	// appliesToNew is for children that don't exist yet.
	appliesToNew bool
	// produced has the namespace to which each Secret of the answer goes.
	produced map[types.NamespacedName]string
	// isolator is nil until a child needs it.
	isolator *composite.Isolator
}

// beginIsolating needs the objects of the answer before any of them is placed.
func (r *production) beginIsolating() {
	if r.Composite != nil {
		r.isolating = isolating{appliesToNew: r.isolatesNewChildren(), produced: r.producedSecrets()}
	}
}

// isolatesNewChildren lets a new child follow its siblings, with which it may share a Secret.
func (r *production) isolatesNewChildren() bool {
	isRunning := composite.TakenOver(r.naming.instance) != nil
	for key, child := range r.known {
		live := r.running(key)
		if live == nil || child.Target == v1alpha1.TargetConsumer || composite.IsConnectionKey(key) || IsInstance(live) {
			continue
		}
		// Such a dry run may be from before a former child was found.
		if live.GetUID() == "" && hasIsolatedMark(live) == r.Composite.Isolate {
			continue
		}
		if hasIsolatedMark(live) {
			return true
		}
		isRunning = true
	}
	return r.Composite.Isolate && !isRunning
}

// running returns the child with a key; nil if there is none, or if it is an author's file. The result of a dry run counts, since it
// takes the place of a child that is taken back.
func (r *production) running(key string) *unstructured.Unstructured {
	if r.input.FromFiles {
		return nil
	}
	return r.input.existing(key, r.known[key])
}

func hasIsolatedMark(child *unstructured.Unstructured) bool {
	return child.GetAnnotations()[v1alpha1.AnnotationIsolated] != ""
}

func (r *production) producedSecrets() map[types.NamespacedName]string {
	placed := map[types.NamespacedName]string{}
	for i := range r.plan.Nodes {
		node := r.plan.Nodes[i].Node
		if node.GVK != connectionKind || node.Target == v1alpha1.TargetConsumer {
			continue
		}
		for _, secret := range r.objects[node.ID] {
			written := types.NamespacedName{Namespace: secret.object.GetNamespace(), Name: secret.object.GetName()}
			namespace, name := r.namespaceOf(node, &secret, node.Namespace), written.Name
			if namespace != "" && r.naming.place(node, &namespace, &name) == nil {
				placed[written] = namespace
			}
		}
	}
	return placed
}

// isolate applies the option to an object in its final namespace. A nested instance follows its own blueprint.
func (r *production) isolate(node *Node, produced *producedObject) {
	applies, live := r.isolating.appliesToNew, r.running(produced.key)
	if live != nil {
		applies = hasIsolatedMark(live)
	}
	if !applies || node.Target == v1alpha1.TargetConsumer || r.hasInstances(node) || composite.IsConnectionKey(produced.key) {
		return
	}
	v1alpha1.Annotate(produced.object, v1alpha1.AnnotationIsolated, "true")
	namespaces := r.isolator().Isolate(composite.Composed{Key: produced.key, Object: produced.object, Live: live, Shared: node.Shared})
	if r.naming.program.Isolates && node.Target == v1alpha1.TargetHost {
		r.plan.HostNamespaces = append(r.plan.HostNamespaces, namespaces...)
	}
}

func (r *production) isolator() *composite.Isolator {
	if r.isolating.isolator != nil {
		return r.isolating.isolator
	}
	source := r.source()
	source.Instance = r.sent(source.Instance)
	r.isolating.isolator = composite.NewIsolator(source, r.naming.isolation(), r.authored(), r.isolating.produced)
	return r.isolating.isolator
}

func (r *production) authored() (authored composite.Authored) {
	for i := range r.Steps {
		if included, _ := r.evaluation.StepIncluded(i); included { // with an error, there would be no answer
			authored.Inputs = append(authored.Inputs, r.Steps[i].Input)
		}
	}
	for i := range r.plan.Nodes {
		node := &r.plan.Nodes[i]
		for _, found := range node.Found {
			if node.Target != v1alpha1.TargetConsumer && !Marked(found) {
				authored.Settings = append(authored.Settings, found)
			}
		}
	}
	return authored
}
