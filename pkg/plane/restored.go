package plane

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// An apply removes the fields that its manager no longer sets, but Kubernetes puts some back without a word. That is harmless for an
// address or a port that it could have allocated. It is not for a headless Service, and for the ServiceAccount of Pods.

// withNothingRestored returns what to apply so that the dropped fields go. It fails as an API server would if one can't go.
func withNothingRestored(live, desired *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	kind := desired.GroupVersionKind().GroupKind()
	if kind == (schema.GroupKind{Kind: "Service"}) {
		isHeadless := textAt(live, "spec", "clusterIP") == corev1.ClusterIPNone
		if isHeadless && textAt(desired, "spec", "type") != string(corev1.ServiceTypeExternalName) && dropsText(live, desired, options, []string{"spec", "clusterIP"}) {
			why := field.Invalid(field.NewPath("spec", "clusterIP"), "", "field is immutable, and the Service is headless")
			return nil, apierrors.NewInvalid(kind, desired.GetName(), field.ErrorList{why})
		}
	}
	pod := workloads.Of(desired).PodSpecPath()
	if pod == nil {
		return desired, nil
	}
	// Each of these two is filled in from the other.
	name, alias := append(slices.Clip(pod), "serviceAccountName"), append(slices.Clip(pod), "serviceAccount")
	if !dropsText(live, desired, options, name, alias) {
		return desired, nil
	}
	emptied := desired.DeepCopy()
	_ = unstructured.SetNestedField(emptied.Object, "", name...) // the server rejects a template of another shape
	_ = unstructured.SetNestedField(emptied.Object, "", alias...)
	return emptied, nil
}

// dropsText says whether the apply is to remove a value that only its manager has set. The fields all have that value.
func dropsText(live, desired *unstructured.Unstructured, options WriteOptions, fields ...[]string) bool {
	if slices.ContainsFunc(fields, func(steps []string) bool { return textAt(live, steps...) == "" || textAt(desired, steps...) != "" }) {
		return false
	}
	own, others, err := managedfields.Split(live.GetManagedFields(), options.FieldManager)
	hasAny := func(set *fieldpath.Set) bool {
		return set != nil && slices.ContainsFunc(fields, func(steps []string) bool { return set.Has(pathOf(steps)) })
	}
	return err == nil && hasAny(own) && !hasAny(others) && !hasAny(options.Disown) && !hasAny(options.Spared)
}

func textAt(object *unstructured.Unstructured, steps ...string) string {
	text, _, _ := unstructured.NestedString(object.Object, steps...)
	return text
}
