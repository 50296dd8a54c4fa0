package crossplane

import (
	gojson "encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/json"
)

var (
	definitionKind  = schema.GroupKind{Group: "apiextensions.crossplane.io", Kind: "CompositeResourceDefinition"}
	compositionKind = schema.GroupKind{Group: "apiextensions.crossplane.io", Kind: "Composition"}
	packageKind     = schema.GroupKind{Group: "pkg.crossplane.io", Kind: "Function"}
)

// Converts says whether the object is a definition, a Composition, a Function or an operation of Crossplane.
func Converts(object *unstructured.Unstructured) bool {
	return isOperation(object) || slices.Contains([]schema.GroupKind{definitionKind, compositionKind, packageKind}, object.GroupVersionKind().GroupKind())
}

// Note is something that was not carried over, or that needs a decision.
type Note struct {
	// Object is one of those that were read, and Field a path in it.
	Object *unstructured.Unstructured
	Field  string
	// Message is for the author.
	Message string
	// Fatal says that no valid blueprint can be made of the object.
	Fatal bool
}

// Read returns an API for each kind that the Compositions among the objects implement. Examples are composite resources. They
// stand in for a definition that is missing.
func Read(objects, examples []*unstructured.Unstructured) ([]*API, []Note) {
	return reader{readDefinition, readComposition}.read(objects, examples)
}

// reader decodes the fields that a conversion knows.
type reader struct {
	definition  func(object *unstructured.Unstructured) (*definition, *Note)
	composition func(object *unstructured.Unstructured, all []*unstructured.Unstructured) (*composition, *Note)
}

func (r reader) read(objects, examples []*unstructured.Unstructured) (apis []*API, notes []Note) {
	var kinds []schema.GroupKind
	compositions := map[schema.GroupKind][]*composition{}
	for _, object := range ofKind(objects, compositionKind) {
		c, problem := r.composition(object, objects)
		if problem != nil {
			notes = append(notes, *problem)
			continue
		}
		kind := c.Spec.CompositeTypeRef.gvk().GroupKind()
		if compositions[kind] == nil {
			kinds = append(kinds, kind)
		}
		compositions[kind] = append(compositions[kind], c)
	}
	definitions := map[schema.GroupKind]*definition{}
	for _, object := range ofKind(objects, definitionKind) {
		d, problem := r.definition(object)
		switch {
		case problem != nil:
			notes = append(notes, *problem)
		case definitions[d.kind()] != nil:
			notes = append(notes, *fatal(object, "spec.names.kind", "an earlier definition has this kind too"))
		case compositions[d.kind()] == nil:
			notes = append(notes, *fatal(object, "", "no Composition for this kind was read: give it by -f"))
		default:
			definitions[d.kind()] = d
		}
	}
	for _, kind := range kinds {
		api, problem := newAPI(definitions[kind], compositions[kind], ofKind(examples, kind))
		if problem != nil {
			notes = append(notes, *problem)
			continue
		}
		apis = append(apis, api)
	}
	return apis, notes
}

func ofKind(objects []*unstructured.Unstructured, kind schema.GroupKind) []*unstructured.Unstructured {
	return slices.DeleteFunc(slices.Clone(objects), func(object *unstructured.Unstructured) bool {
		return object.GroupVersionKind().GroupKind() != kind
	})
}

func fatal(object *unstructured.Unstructured, field, message string) *Note {
	return &Note{Object: object, Field: field, Message: message, Fatal: true}
}

// decode also returns the paths of the fields that the Go type lacks.
func decode[T definition | composition | operation](object *unstructured.Unstructured) (out *T, unknown []string, problem *Note) {
	raw, err := (&unstructured.Unstructured{Object: map[string]any{"spec": object.Object["spec"]}}).MarshalJSON()
	var strict []error
	if out = new(T); err == nil {
		strict, err = json.UnmarshalStrict(raw, out, json.DisallowUnknownFields)
	}
	if mistyped, is := errors.AsType[*gojson.UnmarshalTypeError](err); is {
		return nil, nil, fatal(object, strings.TrimPrefix(mistyped.Field, "."), fmt.Sprintf("a %s has no %s here", object.GetKind(), mistyped.Value))
	}
	if err != nil {
		return nil, nil, fatal(object, "spec", fmt.Sprintf("this is no valid %s: %v", object.GetKind(), err))
	}
	for _, err := range strict {
		if field, is := errors.AsType[json.FieldError](err); is {
			unknown = append(unknown, field.FieldPath())
		}
	}
	return out, unknown, nil
}

// typeRef names a kind.
type typeRef struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
}

func (t typeRef) gvk() schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(t.APIVersion, t.Kind)
}

type nameRef struct {
	Name string `json:"name"`
}
