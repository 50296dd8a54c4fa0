package compose

import (
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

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
	// repeats are the keys that the dry run of a create has found twice.
	repeats []managedfields.Repeat
	// isDispensable says that a write is accepted without this dry run, if there is no time for it.
	isDispensable bool
	err           error
}

func (a attempt) hash() string { return hashOf(a.child.Object) }

// losesOwner says whether to remove the owner references of a child: a binding owns the child, but the child must outlive the
// binding.
func (a attempt) losesOwner() bool {
	return a.node.Target == v1alpha1.TargetConsumer && len(bindingsOf(a.child.Object)) == 0 && len(bindingsOf(a.child.Observed)) > 0
}

// isLostOwner says whether an owner is a binding that must not own the child: the child has to outlive it, or it is none of the
// consumer's present bindings.
func (a attempt) isLostOwner(owner metav1.OwnerReference) bool {
	return a.node.Target == v1alpha1.TargetConsumer && engine.IsBinding(owner) &&
		!slices.ContainsFunc(bindingsOf(a.child.Object), func(wanted metav1.OwnerReference) bool { return wanted.UID == owner.UID })
}

// ownedExternal returns the external fields that krop still owns in the child; nil if there are none.
func (a attempt) ownedExternal(live *unstructured.Unstructured) *fieldpath.Set {
	return a.node.OwnedExternal(a.child.Object, live)
}

// isOvertaken says whether the write has failed because the child was no longer as krop had read it.
func (a attempt) isOvertaken() bool {
	if !apierrors.IsConflict(a.err) || a.child.Observed == nil || a.found == nil || a.found.object == nil {
		return false
	}
	return a.found.object.GetResourceVersion() != a.child.Observed.GetResourceVersion()
}

// isBlockedBelow says whether a nested instance was rejected because of other objects, and is still as krop had read it. Another attempt
// would get the same answer, and each level of nesting would multiply the attempts.
func (a attempt) isBlockedBelow() bool {
	var answer apierrors.APIStatus
	if a.found == nil || !errors.As(a.err, &answer) || rejection.ReasonOfAnswer(answer.Status()) != v1alpha1.ReasonNestedBlocked {
		return false
	}
	return (a.child.Observed == nil) == (a.found.object == nil) && !a.isOvertaken()
}

// needsReplacement says whether a child, or one that is taken back, has to go for a change of its template, or to run again. What
// others have changed is no reason: they may do the same to the next child. Neither is a denial that names no field, as by a policy.
func (a attempt) needsReplacement(live *unstructured.Unstructured) bool {
	if live != nil && a.child.Run.Repeats(live) {
		return true
	}
	answer := apierrors.APIStatus(nil)
	isRefused := errors.As(a.err, &answer) && len(rejection.FieldCauses(answer.Status())) > 0
	return (a.node.UpdatePolicy == v1alpha1.UpdateRunOnce || a.node.UpdatePolicy == v1alpha1.UpdateReplace && isRefused) &&
		live != nil && a.child.HasOtherTemplate(live)
}

// awaitsSuccessor says whether the child is only what is left of a replaced one, which dependents must not take for the new one. A volume
// is different: it only goes when its dependents no longer use it.
func (a attempt) awaitsSuccessor() bool {
	return a.node.UpdatePolicy.Replaces() && !engine.HoldsData(a.node.Node) && a.child.Observed != nil && isTerminating(a.child.Observed)
}

// inputs are the nodes that a write rests on. A field that keeps its value needs none: the write fails unless the child is as it was read.
func (a attempt) inputs(fields engine.Evaluation) []v1alpha1.NodeID {
	switch {
	case a.node.UpdatePolicy.Replaces(), a.row.Nested: // the write may delete the child, or its own children
		return []v1alpha1.NodeID{a.node.ID}
	case a.child.Observed == nil, len(a.node.Generated) > 0:
		return a.node.DependsOn
	default:
		return fields.ChangedInputs(a.node.ID, a.child.Object, a.child.Observed)
	}
}

// mayUndoNewer says whether the attempt overwrites what krop may have written for a newer instance. Reverting a change of somebody else
// doesn't, and must be quick: they may be about to make the next one.
func (a attempt) mayUndoNewer() bool {
	live := a.child.Observed
	return a.foreign != nil || live != nil && !hasSameMarks(live, a.child.Object)
}

// changesWorkload counts each custom resource as a workload, since its operator may run anything.
func (a attempt) changesWorkload() bool {
	kind := a.node.GVK.GroupKind()
	if !workloads.Is(kind) && !fate.IsCustom(kind.Group) {
		return false
	}
	return a.child.Observed == nil || hashOf(a.child.Observed) != a.hash()
}

// isReplaced says whether somebody has put another object in the place of the child.
func (a attempt) isReplaced() bool {
	return a.row.UID != "" && a.row.UID != a.foreign.GetUID() && !isOtherCreation(a.row, a.foreign)
}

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

// creationLength makes two creations of a child differ: one in 27^6 pairs would not.
const creationLength = 6

// withRunFinalizer is the attempt's child with the finalizer, if it is a new run or the existing object still has it.
func (a attempt) withRunFinalizer(live *unstructured.Unstructured) *unstructured.Unstructured {
	if a.node.UpdatePolicy != v1alpha1.UpdateRunOnce || a.node.Target != v1alpha1.TargetHost || live != nil && !isHeld(live) {
		return a.child.Object
	}
	held := a.child.Object.DeepCopy()
	held.SetFinalizers(append(held.GetFinalizers(), v1alpha1.FinalizerRun))
	return held
}

// withFormerStatus gives the result of a dry run the status of the child that is taken back. Without it, the children that read this one
// would not be compared, or would seem to lose values.
func (a attempt) withFormerStatus(tried *unstructured.Unstructured) *unstructured.Unstructured {
	if a.foreign == nil || !engine.Marked(a.foreign) {
		return tried
	}
	if status, has := a.foreign.DeepCopy().Object["status"]; has {
		tried.Object["status"] = status
	}
	return tried
}
