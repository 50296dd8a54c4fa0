package crdimport

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

// find returns the only definition that has the name or kind, or else that is published. Its publication may be nil.
func find(objects []*unstructured.Unstructured, name string) (*unstructured.Unstructured, *publication, error) {
	if i := slices.IndexFunc(objects, publishesNothing); i >= 0 {
		return nil, nil, fmt.Errorf("PublishedResource %q has no spec.resource.kind, so it is not known what it copies: give the whole object", objects[i].GetName())
	}
	var matching []*unstructured.Unstructured
	all := definitionsIn(objects)
	hasPublications := slices.ContainsFunc(objects, isPublished)
	for _, object := range all {
		matches := name == object.GetName() || name == resourceOf(object) || strings.EqualFold(name, textAt(object, "spec", "names", "kind"))
		if name == "" {
			matches = !hasPublications || slices.ContainsFunc(objects, publishes(object))
		}
		if matches {
			matching = append(matching, object)
		}
	}
	switch {
	case len(matching) > 1 && !slices.ContainsFunc(matching, func(other *unstructured.Unstructured) bool { return resourceOf(other) != resourceOf(matching[0]) }):
		return nil, nil, fmt.Errorf("the files define %s in %d different ways: give only the one that the host has", resourceOf(matching[0]), len(matching))
	case len(matching) > 1:
		return nil, nil, fmt.Errorf("the files define several kinds: choose one of %s by --crd", namesOf(matching))
	case len(matching) == 0 && name != "" && len(all) > 0:
		return nil, nil, fmt.Errorf("--crd: expected one of %s, found %q", namesOf(all), name)
	case len(matching) == 0 && !hasPublications:
		return nil, nil, errors.New("no CustomResourceDefinition in the files names its kind: if they are patches, use the output of kustomize build")
	case len(matching) == 0:
		return nil, nil, errors.New("no file defines the kind in the PublishedResource's spec.resource: add its CustomResourceDefinition by -f")
	}
	i := slices.IndexFunc(objects, publishes(matching[0]))
	if i < 0 {
		return matching[0], nil, nil
	}
	publication, err := readPublication(objects[i])
	return matching[0], publication, err
}

// definitionsIn leaves out patches and exact repetitions, as an operator's folders have them. APIResourceSchemas only count alone.
func definitionsIn(objects []*unstructured.Unstructured) (found []*unstructured.Unstructured) {
	defines := crdschema.IsCRD
	if !slices.ContainsFunc(objects, defines) {
		defines = crdschema.IsResourceSchema
	}
	for _, object := range objects {
		isSame := func(other *unstructured.Unstructured) bool {
			return reflect.DeepEqual(other.Object["spec"], object.Object["spec"])
		}
		if defines(object) && textAt(object, "spec", "names", "kind") != "" && !slices.ContainsFunc(found, isSame) {
			found = append(found, object)
		}
	}
	return found
}

func resourceOf(definition *unstructured.Unstructured) string {
	return textAt(definition, "spec", "names", "plural") + "." + textAt(definition, "spec", "group")
}

func isOfKubeBind(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().Group == "kube-bind.io"
}

// Mentions says whether the offer is made of an object, or says why it is not.
func (o *Offer) Mentions(object *unstructured.Unstructured) bool {
	return Converts(object) || isOfKubeBind(object) || o.IsExample(object)
}

func publishes(crd *unstructured.Unstructured) func(*unstructured.Unstructured) bool {
	return func(object *unstructured.Unstructured) bool {
		return isPublished(object) && textAt(object, "spec", "resource", "apiGroup") == textAt(crd, "spec", "group") &&
			textAt(object, "spec", "resource", "kind") == textAt(crd, "spec", "names", "kind")
	}
}

func publishesNothing(object *unstructured.Unstructured) bool {
	return isPublished(object) && textAt(object, "spec", "resource", "kind") == ""
}

func textAt(object *unstructured.Unstructured, path ...string) string {
	text, _, _ := unstructured.NestedString(object.Object, path...)
	return text
}

func namesOf(objects []*unstructured.Unstructured) string {
	var names []string
	for _, object := range objects {
		names = append(names, object.GetName())
	}
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
}
