package crdschema

import (
	"encoding/json"
	"fmt"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// maxBytes is the largest request that Kubernetes accepts. To build the schema of a definition takes some hundred times its size.
const maxBytes = 3 << 20

// IsCRD says whether an object is a CustomResourceDefinition.
func IsCRD(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().GroupKind() == apiextensionsv1.Kind("CustomResourceDefinition")
}

// IsResourceSchema says whether an object is an APIResourceSchema of kcp.
func IsResourceSchema(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().GroupKind() == schema.GroupKind{Group: "apis.kcp.io", Kind: "APIResourceSchema"}
}

// Decode reads a CustomResourceDefinition, or an APIResourceSchema as one.
func Decode(object *unstructured.Unstructured) (*apiextensionsv1.CustomResourceDefinition, error) {
	encoded, err := json.Marshal(object.Object["spec"])
	if err != nil {
		return nil, err
	}
	if len(encoded) > maxBytes {
		return nil, fmt.Errorf("it has %.1f MiB as JSON, and no API server accepts more than %d MiB", float64(len(encoded))/(1<<20), maxBytes>>20)
	}
	content := object.Object
	if IsResourceSchema(object) {
		if content, err = unwrapped(object); err != nil {
			return nil, err
		}
	}
	crd := &apiextensionsv1.CustomResourceDefinition{}
	return crd, runtime.DefaultUnstructuredConverter.FromUnstructured(content, crd)
}

// unwrapped makes a CustomResourceDefinition of an APIResourceSchema. That has the schema of each version one level higher.
func unwrapped(object *unstructured.Unstructured) (map[string]any, error) {
	content := object.DeepCopy().Object
	versions, _, err := unstructured.NestedSlice(content, "spec", "versions")
	if err != nil {
		return nil, err
	}
	for _, version := range versions {
		if fields, is := version.(map[string]any); is {
			fields["schema"] = map[string]any{"openAPIV3Schema": fields["schema"]}
		}
	}
	unstructured.RemoveNestedField(content, "spec", "conversion")
	return content, unstructured.SetNestedSlice(content, versions, "spec", "versions")
}
