package conversion

import (
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// kept is what an instance has in one version, and can't have in another. A conversion doesn't see the stored instance, so this has
// to travel through the client.
type kept struct {
	Version string      `json:"version"`
	Fields  []keptField `json:"fields,omitempty"`
	// Failed says that the instance got api.AnnotationUnconverted when it left this version.
	Failed bool `json:"failed,omitempty"`
}

// keptField is a value of the spec. nil stands for a field that is not set.
type keptField struct {
	Path  []string `json:"path"`
	Value any      `json:"value,omitempty"`
	// Unedited is what the conversion back yields unless the client edits the field.
	Unedited any `json:"unedited,omitempty"`
}

// tooLarge stands for fields that don't fit into an annotation. The instance can then be read in that version, but not written.
const tooLarge = "too large"

func (k *kept) addDifferences(path []string, back, original map[string]any) {
	for _, name := range sets.List(sets.KeySet(back).Union(sets.KeySet(original))) {
		field := keptField{Path: append(slices.Clone(path), name), Value: original[name], Unedited: back[name]}
		is, isObject := back[name].(map[string]any)
		was, wasObject := original[name].(map[string]any)
		switch {
		case isObject && wasObject:
			k.addDifferences(field.Path, is, was)
		case !sameJSON(field.Value, field.Unedited) && !slices.ContainsFunc(k.Fields, func(known keptField) bool { return reflect.DeepEqual(known, field) }):
			k.Fields = append(k.Fields, field)
		}
	}
}

// sameJSON doesn't tell an expression's 2.0 from the 2 that it is decoded as.
func sameJSON[T any](a, b T) bool {
	first, firstErr := json.Marshal(a)
	second, secondErr := json.Marshal(b)
	return firstErr == nil && secondErr == nil && slices.Equal(first, second)
}

func (k *kept) storeIn(instance *unstructured.Unstructured) {
	text, err := json.Marshal(k)
	krop.Annotate(instance, api.AnnotationKeptFields, string(text))
	if err != nil || validation.ValidateAnnotationsSize(instance.GetAnnotations()) != nil {
		krop.Annotate(instance, api.AnnotationKeptFields, tooLarge)
	}
}

// restoreKept moves the fields that were kept for the instance's version from the annotation to the spec.
func restoreKept(instance *unstructured.Unstructured) error {
	text := instance.GetAnnotations()[api.AnnotationKeptFields]
	if text == "" {
		return nil
	}
	removeAnnotation(instance, api.AnnotationKeptFields)
	var k kept
	if json.Unmarshal([]byte(text), &k) != nil {
		return fmt.Errorf("the fields in the annotation %s are too large or damaged", api.AnnotationKeptFields)
	}
	if k.Version != versionOf(instance) {
		return nil
	}
	if specOf(instance) == nil {
		instance.Object["spec"] = map[string]any{}
	}
	for _, field := range k.Fields {
		field.restoreIn(specOf(instance))
	}
	if k.Failed {
		removeAnnotation(instance, api.AnnotationUnconverted)
	}
	return nil
}

// restoreIn does nothing if the client has edited the field, or removed the object around it.
func (f keptField) restoreIn(object map[string]any) {
	for i, name := range f.Path {
		switch {
		case i < len(f.Path)-1:
			object, _ = object[name].(map[string]any)
		case object == nil || !sameJSON(object[name], f.Unedited):
		case f.Value == nil:
			delete(object, name)
		default:
			object[name] = f.Value
		}
	}
}

func removeAnnotation(instance *unstructured.Unstructured, key string) {
	annotations := instance.GetAnnotations()
	if delete(annotations, key); len(annotations) == 0 {
		annotations = nil
	}
	instance.SetAnnotations(annotations)
}
