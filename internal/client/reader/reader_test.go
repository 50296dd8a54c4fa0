package reader

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	metadatafake "k8s.io/client-go/metadata/fake"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// object is a child of the parent, and an instance if it has a child of this resource. Its name is its UID.
func object(kind, name, parent, resource string) *unstructured.Unstructured {
	made := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.org/v1", "kind": kind}}
	made.SetNamespace("default")
	made.SetName(name)
	made.SetUID(types.UID(name))
	made.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: parent})
	if resource != "" {
		made.SetFinalizers([]string{v1alpha1.Finalizer})
		made.Object["status"] = map[string]any{"composition": map[string]any{"resources": []any{map[string]any{
			"id": "child", "target": "consumer", "apiVersion": "example.org/v1", "resource": resource, "namespace": "default", "name": name + "-child",
		}}}}
	}
	return made
}

func TestManyInstancesTakeAsManyRequestsAsOneAndKeepTheirChildrenApart(t *testing.T) {
	const count = 20
	var outer []*unstructured.Unstructured
	var whole, listed []runtime.Object
	for i := range count {
		name := fmt.Sprint("o", i)
		outer = append(outer, object("Outer", name, "", "inners"))
		for _, child := range []*unstructured.Unstructured{object("Inner", name+"-child", name, "notes"), object("Note", name+"-child-child", name+"-child", "")} {
			partial := &metav1.PartialObjectMetadata{}
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(child.Object, partial); err != nil {
				t.Fatal(err)
			}
			whole, listed = append(whole, child), append(listed, partial)
		}
	}
	scheme := metadatafake.NewTestScheme()
	if err := metav1.AddMetaToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	// In the last case, a nested instance is also named by itself.
	for _, named := range [][]*unstructured.Unstructured{outer[:1], outer, append(outer[:count:count], whole[0].(*unstructured.Unstructured))} {
		objects, metadata := dynamicfake.NewSimpleDynamicClient(runtime.NewScheme(), whole...), metadatafake.NewSimpleMetadataClient(scheme, listed...)
		known := (&Reader{Objects: objects, metadata: metadata}).Children(t.Context(), named...)
		if requests := len(objects.Actions()) + len(metadata.Actions()); requests != 3 && len(named) <= count {
			t.Errorf("%d instances take %d requests, want 3", len(named), requests)
		}
		for _, instance := range named[:min(count, len(named))] {
			if children := known[instance.GetUID()]; len(children) != 2 {
				t.Errorf("%s has the children %v, want its own and that of this", instance.GetName(), children)
			}
		}
	}
}
