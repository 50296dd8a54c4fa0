package compose

import (
	"cmp"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestWhichAdoptionsNeedConsent(t *testing.T) {
	request := Request{Program: &engine.Program{Export: v1alpha1.ExportKey{Cluster: "p", Name: "api"}}, Consumer: "c", Instance: &unstructured.Unstructured{}}
	isolated := engine.Isolation{Provider: "p", Consumer: "c"}.Namespace("team")
	for name, c := range map[string]struct {
		key                 v1alpha1.ObjectKey
		host                string
		labels, annotations map[string]string
		want                bool
	}{
		"the administrator's":         {want: true},
		"consent to another provider": {annotations: map[string]string{v1alpha1.AnnotationAdoptableBy: "q/api"}, want: true},
		"named like a namespace":      {key: v1alpha1.ObjectKey{Name: isolated}, want: true},
		"consent":                     {annotations: map[string]string{v1alpha1.AnnotationAdoptableBy: "p/api"}},
		"released or migrated":        {annotations: map[string]string{v1alpha1.AnnotationReleasedBy: request.instanceKey().String()}},
		"an existing child":           {labels: map[string]string{v1alpha1.LabelInstanceUID: "1"}},
		"on the provider's Host":      {host: "eu"},
		"in the provider's workspace": {key: v1alpha1.ObjectKey{Target: v1alpha1.TargetProvider}},
		"in an isolated namespace":    {key: v1alpha1.ObjectKey{Namespace: isolated}},
		"an isolated namespace":       {key: v1alpha1.ObjectKey{GroupResource: namespaces, Name: isolated}},
	} {
		live := &unstructured.Unstructured{}
		live.SetLabels(c.labels)
		live.SetAnnotations(c.annotations)
		request.host, c.key.Target = c.host, cmp.Or(c.key.Target, v1alpha1.TargetHost)
		a := attempt{node: &engine.NodePlan{Node: &engine.Node{ConflictPolicy: v1alpha1.ConflictAdopt}}, child: engine.Child{Key: c.key}}
		if got := request.borrows(a, live); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
