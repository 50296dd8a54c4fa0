package plane_test

import (
	"fmt"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

func TestAnObjectStaysWritableWhenItsCRDLosesTheVersionThatWroteIt(t *testing.T) {
	const group = "removed.example.org"
	set, _, ns := workspaces(t)
	p, crd := planeFor(t, set, v1alpha1.TargetProvider), createWidgetKind(t, group)
	in := func(version string) schema.GroupVersionResource {
		return schema.GroupVersionResource{Group: group, Version: version, Resource: "widgets"}
	}
	widget := func(version, name, spec string) *unstructured.Unstructured {
		object := &unstructured.Unstructured{}
		text := fmt.Appendf(nil, `{apiVersion: %s/%s, kind: Widget, metadata: {namespace: %s, name: %s}, spec: {%s}}`, group, version, ns, name, spec)
		if err := yaml.Unmarshal(text, object); err != nil {
			t.Fatal(err)
		}
		return object
	}
	patch := func(text string, subresource ...string) {
		if _, err := crds(t).Patch(t.Context(), crd.Name, types.JSONPatchType, []byte(text), metav1.PatchOptions{}, subresource...); err != nil {
			t.Fatal(err)
		}
	}
	for _, version := range []string{"v2", "v3"} {
		next, err := yaml.Marshal(apiextensionsv1.CustomResourceDefinitionVersion{Name: version, Served: true, Schema: crd.Spec.Versions[0].Schema})
		if err == nil {
			next, err = yaml.YAMLToJSON(next)
		}
		if err != nil {
			t.Fatal(err)
		}
		patch(fmt.Sprintf(`[{"op": "add", "path": "/spec/versions/-", "value": %s}]`, next))
	}
	var live *unstructured.Unstructured
	var err error
	eventually(t, "the version is served", func() bool {
		live, err = p.Create(t.Context(), in("v2"), widget("v2", "w", "size: 1, a: {value: 1}"), write)
		return err == nil
	})
	live.SetAPIVersion(group + "/v3")
	live.SetLabels(map[string]string{"of": "operator"})
	eventually(t, "the operator has written it", func() bool {
		_, err = p.Update(t.Context(), in("v3"), live, plane.WriteOptions{FieldManager: "operator"})
		return err == nil
	})
	patch(`[{"op": "remove", "path": "/spec/versions/2"}, {"op": "remove", "path": "/spec/versions/1"}]`)
	eventually(t, "the versions are gone", func() bool {
		_, err := p.Get(t.Context(), plane.Object{GVR: in("v2"), Namespace: ns, Name: "w"})
		return plane.IsNotServed(err)
	})
	if live, err = p.Get(t.Context(), plane.Object{GVR: in("v1"), Namespace: ns, Name: "w"}); err != nil {
		t.Fatal(err)
	}

	if _, err := p.Apply(t.Context(), in("v1"), widget("v1", "w", "size: many"), live, plane.WriteOptions{FieldManager: manager, DryRun: true}); !apierrors.IsInvalid(err) {
		t.Errorf("the dry run of a wrong value: %v", err)
	}
	for _, options := range []plane.WriteOptions{{FieldManager: manager, DryRun: true}, write} {
		answer, err := p.Apply(t.Context(), in("v1"), widget("v1", "w", "size: 2"), live, options)
		if err != nil {
			t.Fatalf("%+v: %v", options, err)
		}
		if got := fmt.Sprint(answer.Object["spec"], answer.GetLabels()); got != "map[size:2] map[of:operator]" {
			t.Errorf("%+v: got %s", options, got)
		}
	}
}
