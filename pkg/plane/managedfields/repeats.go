package managedfields

import (
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// repeatedKey begins what an apply says about a list that has a key twice.
const repeatedKey = "duplicate entries for key"

// Repeat is a key that a list of an object has more than once. A create accepts that for Kubernetes' own kinds, and no apply does.
type Repeat struct{ element fieldpath.Path }

// Repeats returns those of an object that an API server has written, or would write. Its managed fields name the keys of all lists.
func Repeats(written *unstructured.Unstructured) (repeats []Repeat) {
	_, fields, err := Split(written.GetManagedFields(), "")
	if err != nil {
		return nil
	}
	for path := range fields.All() {
		isOfList := path[len(path)-1].FieldName == nil
		if isOfList && (Repeat{path}).count(written, isElement) > 1 {
			repeats = append(repeats, Repeat{path.Copy()})
		}
	}
	return repeats
}

// IsIn says whether a rendered template has the key more than once too.
func (r Repeat) IsIn(desired *unstructured.Unstructured) bool { return r.count(desired, isSetAs) > 1 }

func (r Repeat) count(object *unstructured.Unstructured, matches func(any, fieldpath.PathElement) bool) int {
	found := []any{object.Object}
	for _, step := range r.element {
		if len(found) == 0 {
			break
		}
		switch container := found[0].(type) {
		case map[string]any:
			found = nil
			if step.FieldName != nil {
				found = []any{container[*step.FieldName]}
			}
		case []any:
			found = slices.DeleteFunc(slices.Clone(container), func(item any) bool { return !matches(item, step) })
		default:
			found = nil
		}
	}
	return len(found)
}

// RefuseRepeats returns what an apply of the object would answer.
func RefuseRepeats(desired *unstructured.Unstructured, repeats []Repeat) error {
	var fields field.ErrorList
	for _, r := range repeats {
		last := len(r.element) - 1
		fields = append(fields, field.Forbidden(field.NewPath(NameOf(r.element[:last])), repeatedKey+" "+r.element[last].String()))
	}
	return MarkRepeats(apierrors.NewInvalid(desired.GroupVersionKind().GroupKind(), desired.GetName(), fields))
}

// MarkRepeats gives the causes about repeated keys the type of a duplicate. The refusal must have details.
func MarkRepeats(refusal *apierrors.StatusError) error {
	for i, cause := range refusal.ErrStatus.Details.Causes {
		if strings.Contains(cause.Message, repeatedKey) {
			refusal.ErrStatus.Details.Causes[i].Type = metav1.CauseTypeFieldValueDuplicate
		}
	}
	return refusal
}
