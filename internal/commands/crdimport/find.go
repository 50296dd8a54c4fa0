package crdimport

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// find returns the only definition that has the name or kind, or else that is published. Its publication may be nil.
func find(objects []*unstructured.Unstructured, name string) (*unstructured.Unstructured, *publication, error) {
	var all, matching []*unstructured.Unstructured
	hasPublications := slices.ContainsFunc(objects, isPublished)
	for _, object := range objects {
		if !isCRD(object) {
			continue
		}
		all = append(all, object)
		matches := name == object.GetName() || strings.EqualFold(name, textAt(object, "spec", "names", "kind"))
		if name == "" {
			matches = !hasPublications || slices.ContainsFunc(objects, publishes(object))
		}
		if matches {
			matching = append(matching, object)
		}
	}
	switch {
	case len(matching) > 1:
		return nil, nil, fmt.Errorf("the files define several kinds: choose one of %s by --crd", namesOf(matching))
	case len(matching) == 0 && name != "" && len(all) > 0:
		return nil, nil, fmt.Errorf("--crd: expected one of %s, found %q", namesOf(all), name)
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

func publishes(crd *unstructured.Unstructured) func(*unstructured.Unstructured) bool {
	return func(object *unstructured.Unstructured) bool {
		return isPublished(object) && textAt(object, "spec", "resource", "apiGroup") == textAt(crd, "spec", "group") &&
			textAt(object, "spec", "resource", "kind") == textAt(crd, "spec", "names", "kind")
	}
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
	return strings.Join(names, ", ")
}
