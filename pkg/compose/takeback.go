package compose

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// owns says whether an object is the row's child. A restore of a plane or of krop's storage can give the two different UIDs. Then
// the marks count, except in the consumer's workspace: there, a user may have replaced the child on purpose.
func (r Request) owns(row v1alpha1.ComposedResource, object *unstructured.Unstructured) bool {
	uid := r.Instance.GetUID()
	switch {
	case engine.IsChildOf(uid, r.Consumer, row, object):
		return true
	case !engine.OwnedBy(object, uid, r.Consumer):
		return false
	case row.Target == v1alpha1.TargetConsumer:
		return r.isNamedBy(object) && isOtherCreation(row, object)
	default:
		return r.isNamedBy(object) || isWrittenFor(object, uid)
	}
}

// isNamedBy says whether an object names an instance with the key of this one.
func (r Request) isNamedBy(object *unstructured.Unstructured) bool {
	return object.GetAnnotations()[v1alpha1.AnnotationInstance] == r.instanceKey().String() &&
		object.GetLabels()[v1alpha1.LabelConsumerCluster] == r.Consumer.String()
}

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

// isReplaced says whether somebody has put another object in the place of the child.
func (a attempt) isReplaced() bool {
	return a.row.UID != "" && a.row.UID != a.foreign.GetUID() && !isOtherCreation(a.row, a.foreign)
}

// isRetainedByUnbinding says whether a child with the policy Retain has outlived the bindings of its instance.
func (o *ownership) isRetainedByUnbinding(object *unstructured.Unstructured) bool {
	bindings := object.GetAnnotations()[v1alpha1.AnnotationBindings]
	return bindings != "" && deletion.OfChild(object).Policy == v1alpha1.DeletionRetain &&
		!sets.New(o.scope.bindingUIDs()...).HasAny(strings.Split(bindings, ",")...)
}

// isOtherCreation says whether krop has created the object at another time than the row's child. A copy of that child is none.
func isOtherCreation(row v1alpha1.ComposedResource, object *unstructured.Unstructured) bool {
	creation := object.GetAnnotations()[v1alpha1.AnnotationCreation]
	return creation != "" && creation != row.Creation
}

// creationLength makes two creations of a child differ: one in 27^6 pairs would not.
const creationLength = 6

// withCreation is the attempt's child with the creation of the existing object, or with a new one if there is none.
func (a attempt) withCreation(live *unstructured.Unstructured) *unstructured.Unstructured {
	creation := rand.String(creationLength)
	if live != nil {
		creation = live.GetAnnotations()[v1alpha1.AnnotationCreation]
	}
	if a.child.Key.Target != v1alpha1.TargetConsumer || creation == "" {
		return a.child.Object
	}
	object := a.child.Object.DeepCopy()
	v1alpha1.Annotate(object, v1alpha1.AnnotationCreation, creation)
	return object
}

// isWrittenFor says whether krop has written the object for an instance.
func isWrittenFor(object *unstructured.Unstructured, instance types.UID) bool {
	return slices.ContainsFunc(object.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == engine.FieldManager(instance) })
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
	if o.lacksRequiredConsent(a) && o.isAvailable(a) {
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
