package plane

import (
	"errors"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// withLeftDefaults is for an apply that was refused for fields which nobody has written: the defaults of an earlier value, such as
// rollingUpdate in a Deployment that is to get the strategy Recreate. It returns a copy of live in which the owner has them, so that an
// apply removes them; nil if there are none.
func withLeftDefaults(live, desired *unstructured.Unstructured, refusal error, owner string) *unstructured.Unstructured {
	causes := invalidFields(refusal)
	if len(causes) == 0 {
		return nil
	}
	_, owned, err := managedfields.Split(live.GetManagedFields(), "")
	if err != nil {
		return nil
	}
	left := fieldpath.NewSet()
	for _, cause := range causes {
		steps := strings.Split(cause.Field, ".")
		value, isPresent, _ := unstructured.NestedFieldNoCopy(live.Object, steps...)
		if path := pathOf(steps); isPresent && steps[0] == "spec" && !managedfields.Has(desired.Object, path) && !managedfields.OwnsAny(owned, path) {
			insertAll(left, steps, value)
		}
	}
	fields, err := left.ToJSON()
	if err != nil || left.Empty() {
		return nil
	}
	out := live.DeepCopy()
	out.SetManagedFields(append(out.GetManagedFields(), metav1.ManagedFieldsEntry{
		Manager: owner, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: desired.GetAPIVersion(),
		FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(string(fields)),
	}))
	return out
}

func invalidFields(refusal error) []metav1.StatusCause {
	status, isStatus := errors.AsType[*apierrors.StatusError](refusal)
	if !isStatus || !apierrors.IsInvalid(refusal) || status.ErrStatus.Details == nil {
		return nil
	}
	return status.ErrStatus.Details.Causes
}

func pathOf(steps []string) (path fieldpath.Path) {
	for _, step := range steps {
		path = append(path, fieldpath.PathElement{FieldName: &step})
	}
	return path
}

func insertAll(into *fieldpath.Set, steps []string, value any) {
	into.Insert(pathOf(steps))
	fields, _ := value.(map[string]any)
	for name, below := range fields {
		insertAll(into, append(slices.Clip(steps), name), below)
	}
}
