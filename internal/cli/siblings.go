package cli

import (
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// postponed explains the rejected dry run of a blueprint that only lacks kinds which other objects of the same files define: a real
// apply would have stored those. It is empty for any other result.
func postponed(rejection error, object *unstructured.Unstructured, others []*unstructured.Unstructured) (why string) {
	status, isStatus := errors.AsType[*apierrors.StatusError](rejection)
	if !isStatus || !apierrors.IsInvalid(status) || status.ErrStatus.Details == nil || !isBlueprint(object) {
		return ""
	}
	typed, err := asBlueprint(object)
	if err != nil {
		return ""
	}
	used := engine.KindsUsedBy(typed)
	for _, cause := range status.ErrStatus.Details.Causes {
		gvk, isKind := used[cause.Field]
		at := slices.IndexFunc(others, func(other *unstructured.Unstructured) bool { return isKind && wouldServe(other, gvk) })
		if at < 0 {
			return ""
		}
		why = fmt.Sprintf("the server can check all of blueprint %q only once %q is applied", object.GetName(), others[at].GetName())
	}
	return why
}

func wouldServe(object *unstructured.Unstructured, gvk schema.GroupVersionKind) bool {
	typed, err := asBlueprint(object)
	if err != nil || !isBlueprint(object) || engine.DefinedKind(typed) != gvk.GroupKind() {
		return false
	}
	return typed.Spec.Schema.APIVersion == gvk.Version ||
		slices.ContainsFunc(typed.Spec.Schema.PreviousVersions, func(version v1alpha1.PreviousVersion) bool {
			return version.APIVersion == gvk.Version && version.IsServed()
		})
}

// appliedInTime returns the objects whose kinds a blueprint would find: those before it, or all if it waits.
func (in *inputs) appliedInTime(d *document) (objects []*unstructured.Unstructured) {
	for _, other := range in.documents {
		if other == d && !v1alpha1.WaitsForOthers(d.Object) {
			break
		}
		objects = append(objects, other.Object)
	}
	return objects
}

// withoutWaiting returns a copy of a blueprint that the server rejects for a mistyped kind.
func withoutWaiting(object *unstructured.Unstructured) *unstructured.Unstructured {
	object = object.DeepCopy()
	unstructured.RemoveNestedField(object.Object, "metadata", "annotations", v1alpha1.AnnotationWaitForOthers)
	return object
}
