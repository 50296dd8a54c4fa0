package compose_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// housed has data in a namespace of its own. spec.size says which of the two it wants.
const housed = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string}}
  resources:
  - id: house
    includeWhen: ["${schema.spec.size.contains('house')}"]
    template: {apiVersion: v1, kind: Namespace, metadata: {name: CONSUMER-house}}
  - id: data
    holdsData: true
    deletionPolicy: POLICY
    includeWhen: ["${schema.spec.size.contains('data')}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: data, namespace: CONSUMER-house}}
`

func TestTheNamespaceAroundAChildThatStaysStaysToo(t *testing.T) {
	for name, c := range map[string]struct {
		policy, wanted string
		deleted        bool
	}{
		"an orphan":              {"Delete", "neither", false},
		"a child that is wanted": {"Delete", "data", false},
		"data that was retained before the instance is deleted": {"Retain", "house", true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, strings.Replace(housed, "POLICY", c.policy, 1), map[string]any{"size": "house,data"})
			f.write()
			f.change(map[string]any{"size": c.wanted}) // past Preflight, so that no user has asked for it
			f.settle()
			f.settle()
			if c.deleted && !f.teardown() {
				t.Error("teardown waits")
			}
			house, err := f.client.CoreV1().Namespaces().Get(t.Context(), f.consumerNamespace+"-house", metav1.GetOptions{})
			if err != nil || house.DeletionTimestamp != nil || len(f.configMaps(house.Name)) != 1 {
				t.Errorf("the namespace or its data is deleted: %v, %v", house, err)
			}
		})
	}
}

func TestAnOrphanKeepsTheNamespaceOfItsNestedInstancesChildren(t *testing.T) {
	f := newFixture(t, strings.NewReplacer("POLICY", "Delete", "id: house", "id: house\n    holdsData: false").Replace(housed), map[string]any{"size": "house"})
	parent, nested := f.write().Instance, &unstructured.Unstructured{Object: map[string]any{}}
	house := rows(t, parent)["house"][0]
	disk := v1alpha1.ComposedResource{Target: house.Target, APIVersion: "v1", Resource: "persistentvolumeclaims", Namespace: house.Name, Name: "disk"}
	inner := v1alpha1.ComposedResource{Target: house.Target, APIVersion: "example.org/v1", Resource: "inners", Name: "inner", Nested: true}
	if err := errors.Join(
		engine.SetComposition(nested, v1alpha1.Composition{Resources: []v1alpha1.ComposedResource{disk}}),
		engine.SetComposition(parent, v1alpha1.Composition{Resources: []v1alpha1.ComposedResource{house, inner}}),
	); err != nil {
		t.Fatal(err)
	}
	f.store.put(parent)
	for _, stored := range []*unstructured.Unstructured{nested, nil} {
		f.composer.Nested = onlyNested{stored}
		expired := deletion.Facts{Cause: v1alpha1.CauseNamespaceAbsent, Expired: true}
		result, err := f.composer.Expire(t.Context(), f.request(), []v1alpha1.ComposedResource{house}, expired, f.store)
		if err != nil {
			t.Fatal(err)
		}
		if state := rows(t, result.Instance)["house"][0].State; (state == v1alpha1.StateDeleting) != (stored == nil) {
			t.Errorf("the namespace is %s, with the nested instance %v", state, stored)
		}
	}
}

func TestATeardownKeepsTheNamespaceOfARetainedNestedInstancesChildren(t *testing.T) {
	f := newFixture(t, strings.NewReplacer("POLICY", "Delete", "id: house", "id: house\n    holdsData: false").Replace(housed), map[string]any{"size": "house"})
	house := rows(t, f.write().Instance)["house"][0]
	disk := v1alpha1.ComposedResource{Target: house.Target, APIVersion: "v1", Resource: "persistentvolumeclaims", Namespace: house.Name, Name: "disk"}
	nested := &unstructured.Unstructured{Object: map[string]any{}}
	f.succeeds(engine.SetComposition(nested, v1alpha1.Composition{Resources: []v1alpha1.ComposedResource{disk}}))
	f.composer.Nested = onlyNested{nested}
	f.editComposition(func(c *v1alpha1.Composition) {
		c.Resources = []v1alpha1.ComposedResource{house, {
			Target: house.Target, APIVersion: "v1", Resource: "configmaps", Namespace: f.consumerNamespace, Name: "inner",
			Nested: true, DeletionPolicy: v1alpha1.DeletionRetain,
		}}
	})
	f.teardown()
	left, err := f.client.CoreV1().Namespaces().Get(t.Context(), house.Name, metav1.GetOptions{})
	f.succeeds(err)
	if left.DeletionTimestamp != nil || left.Annotations[v1alpha1.AnnotationReleasedBy] == "" {
		t.Errorf("the namespace is not released: %v", left.ObjectMeta)
	}
}

// onlyNested is a storage with one instance, or none.
type onlyNested struct{ instance *unstructured.Unstructured }

func (o onlyNested) StoredChild(_ context.Context, key v1alpha1.InstanceKey, _ v1alpha1.ComposedResource) (v1alpha1.InstanceKey, *unstructured.Unstructured, error) {
	return key, o.instance, nil
}

func TestANamespaceIsNotReplacedAroundOtherChildren(t *testing.T) {
	f := newFixture(t, only(`
  - id: house
    updatePolicy: RunOnce
    template: {apiVersion: v1, kind: Namespace, metadata: {name: CONSUMER-house, labels: {run: "${schema.spec.value}"}}}
  - id: data
    holdsData: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: data, namespace: "${house.metadata.name}"}}`), map[string]any{"value": "one"})
	f.write()
	if err := f.update(map[string]any{"value": "two"}); err == nil || !strings.Contains(err.Error(), "it contains other children") {
		t.Errorf("the update: %v", err)
	}
	f.change(map[string]any{"value": "two"}) // past Preflight
	f.reconcile()
	house, err := f.client.CoreV1().Namespaces().Get(t.Context(), f.consumerNamespace+"-house", metav1.GetOptions{})
	if err != nil || house.DeletionTimestamp != nil {
		t.Errorf("the namespace is deleted: %v, %v", house, err)
	}
}
