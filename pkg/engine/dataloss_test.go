package engine_test

import (
	"maps"
	"slices"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// edition is a blueprint with a volume that is named after a Secret, and a volume that depends on nothing.
func edition(edit func(settings, named, plain *v1alpha1.Resource), fallback string) engine.Edition {
	template := func(text string) runtime.RawExtension { return runtime.RawExtension{Raw: []byte(text)} }
	resources := []v1alpha1.Resource{
		{ID: "settings", Template: template(`{"apiVersion":"v1","kind":"Secret","metadata":{"name":"s"},"stringData":{"a":"b"}}`)},
		{ID: "named", Template: template(`{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"${settings.metadata.name}-v"}}`)},
		{ID: "plain", Template: template(`{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"v"},"spec":{"size":1}}`)},
	}
	if edit != nil {
		edit(&resources[0], &resources[1], &resources[2])
	}
	volume := schema.GroupVersionResource{Version: "v1", Resource: "persistentvolumeclaims"}
	spec := apiextensionsv1.JSONSchemaProps{Properties: map[string]apiextensionsv1.JSONSchemaProps{"size": {Default: &apiextensionsv1.JSON{Raw: []byte(fallback)}}}}
	return engine.Edition{Resources: resources, Program: &engine.Program{
		CRD: &apiextensionsv1.CustomResourceDefinition{Spec: apiextensionsv1.CustomResourceDefinitionSpec{Versions: []apiextensionsv1.CustomResourceDefinitionVersion{
			{Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &spec}},
		}}},
		Nodes: []engine.Node{
			{ID: "settings", GVR: schema.GroupVersionResource{Version: "v1", Resource: "secrets"}},
			{ID: v1alpha1.NodeID(resources[1].ID), GVR: volume, DependsOn: []v1alpha1.NodeID{"settings"}},
			{ID: v1alpha1.NodeID(resources[2].ID), GVR: volume},
		},
	}}
}

func TestDataIsAtRiskIfAnEditMayChangeWhichObjectsThereAre(t *testing.T) {
	replace := func(resource *v1alpha1.Resource, text string) { resource.Template.Raw = []byte(text) }
	for name, test := range map[string]struct {
		edit     func(settings, named, plain *v1alpha1.Resource)
		fallback string
		want     []v1alpha1.NodeID
	}{
		"nothing changes": {},
		"only content changes": {edit: func(_, _, plain *v1alpha1.Resource) {
			replace(plain, `{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"v","labels":{"a":"b"}},"spec":{"size":2}}`)
		}},
		"another name": {want: []v1alpha1.NodeID{"plain"}, edit: func(_, _, plain *v1alpha1.Resource) {
			replace(plain, `{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"w"},"spec":{"size":1}}`)
		}},
		"another plane":         {want: []v1alpha1.NodeID{"plain"}, edit: func(_, _, plain *v1alpha1.Resource) { plain.Target = v1alpha1.TargetHost }},
		"the default plane":     {edit: func(_, _, plain *v1alpha1.Resource) { plain.Target = v1alpha1.TargetConsumer }},
		"another id":            {want: []v1alpha1.NodeID{"plain"}, edit: func(_, _, plain *v1alpha1.Resource) { plain.ID = "other" }},
		"a condition":           {want: []v1alpha1.NodeID{"plain"}, edit: func(_, _, plain *v1alpha1.Resource) { plain.IncludeWhen = []string{"${false}"} }},
		"one of its dependency": {want: []v1alpha1.NodeID{"named"}, edit: func(settings, _, _ *v1alpha1.Resource) { settings.IncludeWhen = []string{"${false}"} }},
		"what its name reads": {want: []v1alpha1.NodeID{"named"}, edit: func(settings, _, _ *v1alpha1.Resource) {
			replace(settings, `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"t"}}`)
		}},
		"a default that no name reads": {fallback: "2"},
	} {
		if test.fallback == "" {
			test.fallback = "1"
		}
		if got := slices.Sorted(maps.Keys(engine.Risks(edition(nil, "1"), edition(test.edit, test.fallback)))); !slices.Equal(got, test.want) {
			t.Errorf("%s: %v is at risk, want %v", name, got, test.want)
		}
	}
}

func TestDroppingTheRuleForNamesRisksNoData(t *testing.T) {
	namedAfterInstance := func(_, _, plain *v1alpha1.Resource) {
		plain.Template.Raw = []byte(`{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"${schema.metadata.name}"}}`)
	}
	before, after := edition(namedAfterInstance, "1"), edition(namedAfterInstance, "1")
	before.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["metadata"] = apiextensionsv1.JSONSchemaProps{
		Type: "object", Properties: map[string]apiextensionsv1.JSONSchemaProps{"name": {Type: "string", MaxLength: new(int64(8))}},
	}
	after.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["metadata"] = apiextensionsv1.JSONSchemaProps{Type: "object"}
	if got := engine.Risks(before, after); len(got) > 0 {
		t.Errorf("%v is at risk", got)
	}
}

func TestExistingChildrenHaveDataToLoseWhateverTheirPolicy(t *testing.T) {
	row := v1alpha1.ComposedResource{ID: "volume", APIVersion: "v1", Resource: "configmaps", Name: "v", UID: "1", State: v1alpha1.StateReady}
	rows := []v1alpha1.ComposedResource{row, row, row, row, row}
	rows[1].UID, rows[2].State, rows[3].DeletionPolicy, rows[4].ID = "", v1alpha1.StateDeleting, v1alpha1.DeletionRetain, "other"
	program := &engine.Program{Nodes: []engine.Node{{ID: "volume", Data: ptr.To(true), GVR: schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}}}}
	if got := engine.DataOf(rows, &engine.Program{}, program); len(got) != 2 || got[0].ID != "volume" || !got[1].DeletionPolicy.Keeps() {
		t.Errorf("got %+v, want the first and the retained one", got)
	}
}
