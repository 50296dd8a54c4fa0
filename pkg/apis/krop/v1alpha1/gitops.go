package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// AnnotationWaitForOthers, while its value is "true", lets a request wait that only the state of other objects would reject: a write
// or deletion of an instance, or the creation or deletion of a blueprint.
const AnnotationWaitForOthers = Prefix + "wait-for-others"

// WaitForOthersHint ends the rejections that AnnotationWaitForOthers would avoid.
const WaitForOthersHint = " (to wait instead, set the annotation " + AnnotationWaitForOthers + "=true)"

// ReasonWaitingForKind says that a new blueprint with AnnotationWaitForOthers is not published yet, since it uses a kind that its
// workspace neither publishes nor binds.
const ReasonWaitingForKind = "WaitingForKind"

// WaitsForOthers says whether the object has AnnotationWaitForOthers.
func WaitsForOthers(object metav1.Object) bool {
	return object.GetAnnotations()[AnnotationWaitForOthers] == "true"
}

// What Helm and Flux read of instances and blueprints, by the convention kstatus. The conditions only exist while they are true.
// A blueprint that declares one of these names for its instances replaces krop's.
const (
	// ConditionReconciling says that the object is not yet as its spec says.
	ConditionReconciling = "Reconciling"
	// ConditionStalled says that it will not get there by trying again.
	ConditionStalled = "Stalled"
	// FieldObservedGeneration is the field of the status with the generation that krop has last acted on.
	FieldObservedGeneration = "observedGeneration"
)
