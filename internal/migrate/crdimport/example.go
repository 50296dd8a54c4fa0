package crdimport

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

// IsExample says whether an object has the operator's kind, or the published one.
func (o *Offer) IsExample(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind() == o.operatorsKind() || object.GroupVersionKind() == o.publishedKind()
}

// versionsOf returns those in which the examples have the definition's kind.
func versionsOf(examples []*unstructured.Unstructured, definition *unstructured.Unstructured) (versions []string) {
	for _, example := range examples {
		gvk := example.GroupVersionKind()
		if gvk.Group == textAt(definition, "spec", "group") && gvk.Kind == textAt(definition, "spec", "names", "kind") {
			versions = append(versions, gvk.Version)
		}
	}
	return versions
}

// Instance has the chosen fields of the first example among the objects. Without one, it has made-up values for the required fields.
func (o *Offer) Instance(objects []*unstructured.Unstructured) (*unstructured.Unstructured, error) {
	internal := &apiextensions.JSONSchemaProps{}
	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(&o.taken.Spec, internal, nil); err != nil {
		return nil, err
	}
	structural, err := structuralschema.NewStructural(internal)
	if err != nil {
		return nil, err
	}
	instance := &unstructured.Unstructured{}
	name, spec := "example", crdschema.LeastSample(structural)
	if i := slices.IndexFunc(objects, o.IsExample); i >= 0 {
		name, spec = cmp.Or(objects[i].GetName(), name), specOf(objects[i])
		instance.SetLabels(o.labels.chosenIn(objects[i].GetLabels()))
		instance.SetAnnotations(o.annotations.chosenIn(objects[i].GetAnnotations()))
		dropped := pruning.PruneWithOptions(spec, structural, false, structuralschema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
		if len(dropped) > 0 {
			o.Notes = append(o.Notes, Note{objects[i], "spec", "left out of the instance, since consumers cannot set them: " + strings.Join(dropped, ", ")})
		}
	}
	instance.SetGroupVersionKind(o.publishedKind())
	instance.Object["spec"] = spec
	instance.SetName(name)
	return instance, nil
}

func specOf(example *unstructured.Unstructured) map[string]any {
	fields := example.DeepCopy().Object
	if spec, has := fields["spec"].(map[string]any); has {
		return spec
	}
	for _, name := range []string{"apiVersion", "kind", "metadata", "spec", "status"} {
		delete(fields, name)
	}
	return fields
}
