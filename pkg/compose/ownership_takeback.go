package compose

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// takesBack says whether the instance takes an object that has the labels of an instance. etcd has one instance for each key, so
// one of this key with another UID is gone. checkCurrent makes sure that this one isn't.
func (o *ownership) takesBack(a attempt) bool {
	annotations := a.foreign.GetAnnotations()
	switch named := o.scope.request.isNamedBy(a.foreign); {
	case o.scope.request.isCopyFor(a.node.Node, a.foreign):
		return !a.isReplaced() || annotations[v1alpha1.AnnotationReleasedBy] == o.scope.request.instanceKey().String()
	case annotations[v1alpha1.AnnotationReleasedBy] == o.scope.request.instanceKey().String():
		return named || annotations[v1alpha1.AnnotationInstance] == "" // somebody has handed it over
	case !named || a.child.Key.Target != v1alpha1.TargetConsumer:
		return named
	default:
		return !a.isReplaced() && !o.isRetainedByUnbinding(a.foreign)
	}
}

// isRetainedByUnbinding says whether a child with the policy Retain has outlived the bindings of its instance.
func (o *ownership) isRetainedByUnbinding(object *unstructured.Unstructured) bool {
	bindings := object.GetAnnotations()[v1alpha1.AnnotationBindings]
	return bindings != "" && deletion.OfChild(object).Policy == v1alpha1.DeletionRetain &&
		!sets.New(o.scope.bindingUIDs()...).HasAny(strings.Split(bindings, ",")...)
}

// inTheWay is the error for an object that the instance may not take.
func (o *ownership) inTheWay(a attempt) error {
	exists := &rejection.ExistsError{Object: a.foreign, Policy: a.node.ConflictPolicy}
	if err := o.checkNamespace(a); err != nil && !exists.IsRetained() {
		return err
	}
	if controller := o.foreignController(a); controller != nil && o.isAvailable(a) {
		exists.Public = true // but for its controller, the instance would have the whole object
		exists.Remedy = fmt.Sprintf("it already exists and would be deleted with its controller %q: krop adopts it once that owner reference is removed",
			engine.Truncated(controller.Kind+"/"+controller.Name))
		return exists
	}
	if o.lacksConsent(a) && o.isAvailable(a) {
		exists.Public = true
		exists.Remedy = "it already exists, and adoption on the shared host needs consent: ask the host's administrator to annotate it with " + o.scope.request.consent()
		return exists
	}
	handOver := fmt.Sprintf("delete it, or hand it over with the annotation %s='%s'", v1alpha1.AnnotationReleasedBy, o.scope.request.instanceKey())
	switch other := a.foreign.GetAnnotations()[v1alpha1.AnnotationInstance]; {
	case other != "" && !o.scope.request.isNamedBy(a.foreign) && !o.scope.request.isCopyFor(a.node.Node, a.foreign):
	case o.isRetainedByUnbinding(a.foreign):
		exists.Remedy = "it holds data that was retained when its instance was deleted with the APIBinding: " + handOver
		exists.Conflict = v1alpha1.NameOfReleasableObject
	case a.isReplaced():
		exists.Remedy = "it already exists and has replaced the child of this instance: " + handOver
		exists.Conflict = v1alpha1.NameOfReleasableObject
	}
	return exists
}

// checkNamespace fails if the object in a child's place was made for an instance of this name in an earlier namespace. What is in the
// present namespace was put there by its users, and an isolated namespace belongs to no instance.
func (o *ownership) checkNamespace(a attempt) error {
	request, marks, key := o.scope.request, a.foreign.GetAnnotations(), a.child.Key
	isInside := key.Target == v1alpha1.TargetConsumer && key.Namespace == request.Instance.GetNamespace()
	if !request.isFormerOwnerOf(a.foreign) || isInside || (a.node.Isolated && fate.IsContainer(key.GroupResource)) {
		return nil
	}
	return deletion.CheckNamespace(request.Instance, types.UID(marks[v1alpha1.AnnotationNamespaceUID]), deletion.NamespaceOf(request.Instance))
}

// isFormerChild is also true of retained data, so that the instance is rejected there, and doesn't start empty elsewhere.
func (o *ownership) isFormerChild(node *engine.NodePlan, child engine.Child, found *unstructured.Unstructured) bool {
	a := attempt{node: node, child: child, foreign: found}
	isLeftByMove := engine.Marked(found) && hashOf(found) == ""
	isRetained := found.GetAnnotations()[v1alpha1.AnnotationRetained] != ""
	if !o.scope.request.isFormerOwnerOf(found) || isLeftByMove || isTerminating(found) {
		return false
	}
	return isRetained || o.isAvailable(a)
}

// exposesReleased says whether a row takes back data that a policy has kept, and has no such policy itself.
func (o *ownership) exposesReleased(row v1alpha1.ComposedResource) bool {
	state := o.inventory.children[row.Key()]
	isReleased := state != nil && state.live != nil && deletion.IsReleased(state.live)
	return isReleased && row.HoldsData != v1alpha1.DataNone && !row.DeletionPolicy.Keeps()
}
