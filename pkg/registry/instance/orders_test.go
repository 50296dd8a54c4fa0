package instance_test

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

func TestARevisionThatLeaksTakesOnlyWhatContinuesAnInstance(t *testing.T) {
	g := startGuarded(t)
	stored := g.create(t, "stored")
	served, _ := g.catalog.Lookup(export)
	served.Program.Warnings = []engine.Warning{{Fault: &engine.Fault{IsLeak: true}}}
	// The stored instance stands for one of each of two other APIs. Only the first nests Widgets.
	shops, desks := v1alpha1.ExportKey{Cluster: export.Cluster, Name: "shops.example.org"}, v1alpha1.ExportKey{Cluster: export.Cluster, Name: "desks.example.org"}
	for key, nodes := range map[v1alpha1.ExportKey][]engine.Node{shops: {{Origin: export}}, desks: nil} {
		program := &engine.Program{Blueprint: key.Name, Export: key, CRD: definition(), Nodes: nodes}
		g.catalog.Set(&registry.Served{Export: key, Kind: served.Kind, Records: served.Records, Program: program})
	}
	partOf := func(api v1alpha1.ExportKey, name, uid string) *unstructured.Unstructured {
		part, parent := widget("new"), v1alpha1.InstanceKey{Export: api, Cluster: consumer, Namespace: namespace, Name: name}
		part.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: uid})
		part.SetAnnotations(map[string]string{v1alpha1.AnnotationInstance: parent.String()})
		return part
	}
	order := func(object *unstructured.Unstructured) error {
		_, err := g.main.Create(g.ctx, object, nil, &metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err
	}

	for name, object := range map[string]*unstructured.Unstructured{
		"a plain order":            widget("new"),
		"a part of a new parent":   partOf(shops, "absent", string(stored.GetUID())),
		"a part of an earlier one": partOf(shops, "stored", "earlier"),
		"a parent that nests none": partOf(desks, "stored", string(stored.GetUID())),
	} {
		if err := order(object); !apierrors.IsForbidden(err) {
			t.Errorf("%s: got %v, want 403", name, err)
		}
	}
	if err := order(partOf(shops, "stored", string(stored.GetUID()))); err != nil {
		t.Errorf("a part of a stored instance: %v", err)
	}
	if _, err := g.update(stored, "size", "large"); err != nil {
		t.Errorf("an update: %v", err)
	}
	g.marks.takesOver = true
	if err := order(widget("new")); err != nil {
		t.Errorf("an instance that takes children back: %v", err)
	}
}
