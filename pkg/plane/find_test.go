package plane_test

import (
	"net/http"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

func TestAnObjectOutlivesTheVersionThatItWasWrittenIn(t *testing.T) {
	const group = "versions.example.org"
	set, proxy, ns := workspaces(t)
	p := planeFor(t, set, v1alpha1.TargetProvider)
	crd := createWidgetKind(t, group)
	old := schema.GroupVersionResource{Group: group, Version: "v1", Resource: "widgets"}
	at := plane.Object{GVR: old, Namespace: ns, Name: "w"}
	widget := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": group + "/v1", "kind": "Widget", "metadata": map[string]any{"namespace": ns, "name": "w"},
	}}
	eventually(t, "the kind is served", func() bool { _, err := p.Create(t.Context(), old, widget, write); return err == nil })

	crd, err := crds(t).Get(t.Context(), crd.Name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	next := *crd.Spec.Versions[0].DeepCopy()
	next.Name = "v2"
	crd.Spec.Versions[0].Served, crd.Spec.Versions[0].Storage = false, false
	crd.Spec.Versions = append([]apiextensionsv1.CustomResourceDefinitionVersion{next}, crd.Spec.Versions...)
	if _, err := crds(t).Update(t.Context(), crd, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the old version is gone", func() bool { _, err := p.Get(t.Context(), at); return plane.IsNotServed(err) })
	eventually(t, "the object is found", func() bool { // discovery may go on listing what is no longer served, and then proves nothing
		live, found, err := p.Find(t.Context(), at)
		return err == nil && live.GetName() == "w" && found.GVR.Version == "v2"
	})

	// Discovery that fails proves nothing.
	proxy.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/apis/"+group) || strings.HasSuffix(r.URL.Path, "/apis") {
			http.NotFound(w, r)
			return true
		}
		return false
	})
	if _, _, err := p.Find(t.Context(), at); err == nil || plane.IsGone(err) {
		t.Errorf("without discovery: %v", err)
	}
	proxy.Fail(nil)

	// A kind that is served in no version has no objects.
	if err := crds(t).Delete(t.Context(), crd.Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the kind is gone", func() bool {
		_, _, err := p.Find(t.Context(), at)
		return plane.IsGone(err)
	})
	dropped := plane.Object{GVR: schema.GroupVersionResource{Version: "v1beta1", Resource: "configmaps"}, Namespace: ns, Name: "missing"}
	if _, found, err := p.Find(t.Context(), dropped); !plane.IsGone(err) || found.GVR != configMaps {
		t.Errorf("an object of the core group that doesn't exist: %s, %v", found.GVR, err)
	}
}
