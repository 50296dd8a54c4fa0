package rejection

import (
	"errors"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/kubernetes/scheme"
)

// quantitySyntax stands in for resource.ParseQuantity, which takes unbounded time for a large exponent.
var quantitySyntax = regexp.MustCompile(`^[+-]?[0-9]*(\.[0-9]*)?([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$`)

// ExplainQuantities names the field if a write of a built-in kind has failed, and the object has a malformed quantity. API servers
// can't decode such an object: they answer a create with 400 and an apply with 500, both without a field. The value is left out, since
// it may come from a Secret.
func ExplainQuantities(object *unstructured.Unstructured, err error) error {
	answer := apierrors.APIStatus(nil)
	if !errors.As(err, &answer) {
		return err
	}
	if code := answer.Status().Code; code != http.StatusBadRequest && code != http.StatusInternalServerError {
		return err
	}
	gvk := object.GroupVersionKind()
	if typed, isBuiltIn := scheme.Scheme.AllKnownTypes()[gvk]; isBuiltIn {
		if found := malformedQuantities(nil, typed, object.Object); len(found) > 0 {
			return apierrors.NewInvalid(gvk.GroupKind(), object.GetName(), found[:min(len(found), MaxCauses)])
		}
	}
	return err
}

// malformedQuantities walks a JSON value along the Go type that it is decoded into.
func malformedQuantities(path *field.Path, typed reflect.Type, value any) (found field.ErrorList) {
	fields, _ := value.(map[string]any)
	switch kind := typed.Kind(); {
	case typed == reflect.TypeFor[resource.Quantity]():
		text, isText := value.(string)
		text = strings.TrimSpace(text)
		isQuantity := text != "" && quantitySyntax.MatchString(text)
		if isText && !isQuantity {
			return field.ErrorList{field.Invalid(path, field.OmitValueType{}, "must be a quantity such as 5Gi or 500m")}
		}
	case kind == reflect.Pointer:
		return malformedQuantities(path, typed.Elem(), value)
	case kind == reflect.Slice:
		elements, _ := value.([]any)
		for i, element := range elements {
			found = append(found, malformedQuantities(path.Index(i), typed.Elem(), element)...)
		}
	case kind == reflect.Map:
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			found = append(found, malformedQuantities(path.Key(key), typed.Elem(), fields[key])...)
		}
	case kind == reflect.Struct && len(fields) > 0:
		for _, member := range reflect.VisibleFields(typed) {
			if name, _, _ := strings.Cut(member.Tag.Get("json"), ","); name != "" && fields[name] != nil {
				found = append(found, malformedQuantities(path.Child(name), member.Type, fields[name])...)
			}
		}
	}
	return found
}
