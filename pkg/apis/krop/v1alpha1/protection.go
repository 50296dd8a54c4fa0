package v1alpha1

import (
	"path"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const (
	// AnnotationPaused, on an instance or a blueprint, makes krop leave it as it is while its value is "true".
	AnnotationPaused = Prefix + "paused"
	// AnnotationProtected, on an instance, rejects its deletion while its value is "true".
	AnnotationProtected = Prefix + "deletion-protection"

	// AnnotationDataPolicy, on an instance, chooses what happens to its children that hold data: Delete, Orphan or Retain, as far as the
	// blueprint allows it.
	AnnotationDataPolicy = Prefix + "data-policy"
	// AnnotationRetained, on an object that was a child and was left behind by DeletionRetain, keeps instances from adopting it.
	AnnotationRetained = Prefix + "retained"

	// The annotations by which Crossplane and kro pause an object mean the same here.
	annotationCrossplanePaused = "crossplane.io/paused"
	annotationKroReconcile     = "kro.run/reconcile"
)

// ReasonPaused is that of the conditions Progressing and Synced of an instance, and Ready of a blueprint, that krop leaves as it is.
const ReasonPaused = "Paused"

// OwnAnnotations are those of krop's that users write.
func OwnAnnotations() []string {
	return []string{
		AnnotationPaused, AnnotationWaitForOthers, AnnotationProtected, AnnotationDataPolicy,
		AnnotationConfirmRestore, AnnotationAcknowledgeDataLoss, AnnotationTakeBack, AnnotationAllowDataLoss, AnnotationAllowDataLossOnce,
	}
}

// pauses says whether an annotation pauses its object.
func pauses(key, value string) bool {
	switch key {
	case AnnotationPaused, annotationCrossplanePaused:
		return value == "true"
	case annotationKroReconcile:
		return strings.EqualFold(value, "suspended") || strings.EqualFold(value, "disabled")
	default:
		return false
	}
}

// PausedBy returns the annotation that pauses an object; empty if none does.
func PausedBy(object metav1.Object) string {
	annotations := object.GetAnnotations()
	for _, key := range []string{AnnotationPaused, annotationCrossplanePaused, annotationKroReconcile} {
		if pauses(key, annotations[key]) {
			return key
		}
	}
	return ""
}

// Resume removes the annotations that pause an object.
func Resume(object metav1.Object) {
	for key := PausedBy(object); key != ""; key = PausedBy(object) {
		annotations := map[string]string{}
		for other, value := range object.GetAnnotations() {
			if other != key {
				annotations[other] = value
			}
		}
		object.SetAnnotations(annotations)
	}
}

// IsProtected says whether an annotation rejects the object's deletion.
func IsProtected(object metav1.Object) bool {
	return object.GetAnnotations()[AnnotationProtected] == "true"
}

// IsOwnAnnotation says whether the annotation is one of krop's that users write.
func IsOwnAnnotation(key string) bool { return slices.Contains(OwnAnnotations(), key) }

// DataPolicy is about children that hold data, and whose resource has the deletionPolicy Delete.
type DataPolicy struct {
	// default is what happens unless the instance chooses something else: Delete if it is not set.
	//
	// +optional
	Default DeletionPolicy `json:"default,omitempty"`

	// allowed is what instances may choose by the annotation krop.opendefense.cloud/data-policy, beside the default.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=3
	// +listType=set
	Allowed []DeletionPolicy `json:"allowed,omitempty"`
}

// Usage protects an instance from deletion, because another object of the workspace needs it or for a stated reason. krop
// knows by itself which instances use each other.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,path=usages,singular=usage,categories=krop
// +kubebuilder:printcolumn:name="Kind",type=string,JSONPath=`.spec.of.kind`
// +kubebuilder:printcolumn:name="Namespace",type=string,JSONPath=`.spec.of.resourceRef.namespace`
// +kubebuilder:printcolumn:name="Instance",type=string,JSONPath=`.spec.of.resourceRef.name`
// +kubebuilder:printcolumn:name="Used By",type=string,JSONPath=`.spec.by.resourceRef.name`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.spec.reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type Usage struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what is used, and by whom or why.
	//
	// +kubebuilder:validation:Required
	Spec UsageSpec `json:"spec"`
}

// UsageList is a list of usages.
//
// +kubebuilder:object:root=true
type UsageList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Usage `json:"items"`
}

// UsageSpec is that of Crossplane's Usage, as far as krop needs it.
//
// +kubebuilder:validation:XValidation:rule="has(self.by) || has(self.reason)",message="either by or reason must be set"
type UsageSpec struct {
	// of is the instance that can't be deleted.
	//
	// +kubebuilder:validation:Required
	Of UsedObject `json:"of"`

	// by is the object that uses the instance. If that is an instance, the protection ends with it. Otherwise it ends with this Usage.
	//
	// +optional
	By *UsedObject `json:"by,omitempty"`

	// reason is shown to whoever tries to delete the instance.
	//
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Reason string `json:"reason,omitempty"`
}

// UsedObject names an object of the workspace.
type UsedObject struct {
	// apiVersion of the object. Its version doesn't matter.
	//
	// +kubebuilder:validation:Required
	// +kubebuilder:validation:MinLength=1
	APIVersion string `json:"apiVersion"`

	// kind of the object.
	//
	// +kubebuilder:validation:Required
	// +kubebuilder:validation:MinLength=1
	Kind string `json:"kind"`

	// resourceRef names the object.
	//
	// +kubebuilder:validation:Required
	ResourceRef ResourceRef `json:"resourceRef"`
}

// ResourceRef is the name of an object.
type ResourceRef struct {
	// namespace of the object; empty if its kind has none.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`

	// name of the object.
	//
	// +kubebuilder:validation:Required
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
}

// IsOf says whether the object is of a kind, in any version.
func (u UsedObject) IsOf(kind schema.GroupKind) bool {
	version, _ := schema.ParseGroupVersion(u.APIVersion)
	return schema.GroupKind{Group: version.Group, Kind: u.Kind} == kind
}

// Names says whether an object is the one that is meant.
func (u UsedObject) Names(object *unstructured.Unstructured) bool {
	return u.IsOf(object.GroupVersionKind().GroupKind()) && u.ResourceRef == ResourceRef{Namespace: object.GetNamespace(), Name: object.GetName()}
}

// String is "Database team-a/main".
func (u UsedObject) String() string {
	return u.Kind + " " + path.Join(u.ResourceRef.Namespace, u.ResourceRef.Name)
}
