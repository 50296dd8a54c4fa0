package kcp

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestOnlyKeysOfKcpAndKropAreLeftOut(t *testing.T) {
	for key, isCopied := range map[string]bool{
		"tier": true, "ui.example.org/for": true, "extra.apis.kcp.io/icon": true, "notkcp.io/a": true,
		"kcp.io/path": false, "apiexports.apis.kcp.io/skip": false, "extra.apis.kcp.io/krop-needs": false, v1alpha1.LabelBlueprint: false,
	} {
		values, export := map[string]string{key: "x"}, metav1.ObjectMeta{}
		from := v1alpha1.SchemaMetadata{Labels: values, Annotations: values}
		copyMetadata(&export, from)
		if (export.Labels[key] == "x") != isCopied || (export.Annotations[key] == "x") != isCopied || (metadataWarnings(from) == nil) != isCopied {
			t.Errorf("%s: got %v and %v, with the warnings %q", key, export.Labels, export.Annotations, metadataWarnings(from))
		}
	}
}

func TestOnlyWhatWasCopiedIsRemoved(t *testing.T) {
	before := &metav1.ObjectMeta{Labels: map[string]string{"a": "other", v1alpha1.LabelBlueprint: "web"}, Annotations: map[string]string{"b": "other"}}
	export := before.DeepCopy()
	copyMetadata(export, v1alpha1.SchemaMetadata{Labels: map[string]string{"b": "own", "c": ""}, Annotations: map[string]string{"a": "own"}})
	export.Annotations[copiedLabels] += "," + v1alpha1.LabelBlueprint
	copyMetadata(export, v1alpha1.SchemaMetadata{})
	if !equality.Semantic.DeepEqual(export, before) {
		t.Errorf("got %v and %v", export.Labels, export.Annotations)
	}
}
