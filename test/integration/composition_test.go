package integration

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestCreateReturnsWithChildrenOnBothPlanes(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "creates")
	created := consumer.create(bundle("first", map[string]any{"text": "hi", "parts": []any{"a", "b"}}))

	must(t, consumer.has(configMaps, "first", "hi", "data", "text"))
	must(t, consumer.has(configMaps, "first-b", "b", "data", "part"))
	must(t, consumer.has(secrets, "first-sealed", encoded("hi"), "data", "text"))
	must(t, fieldIs(provider.child(configMaps, created, "far"), "hi", "data", "text"))
	must(t, fieldIs(created, "hi", "status", "text"))
	must(t, conditionIs(created, "Ready", "False"))
	for node, want := range map[string]string{"far": "Ready", "near": "Ready", "parts": "Ready", "sealed": "Ready", "relay": "Pending"} {
		if got := row(created, node)["state"]; got != want {
			t.Errorf("node %s is %v, want %s", node, got, want)
		}
	}
	if got, _ := row(created, "relay")["waitingFor"].(string); !strings.HasPrefix(got, "far.data.token") {
		t.Errorf("relay waits for %q", got)
	}
}

func TestChildrenAreMarkedAndOwned(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "marks")
	created := consumer.create(bundle("marked", nil))
	near := consumer.get(configMaps, "marked")
	far := provider.child(configMaps, created, "far")
	for _, child := range []*unstructured.Unstructured{near, far} {
		if got := child.GetLabels()["krop.opendefense.cloud/consumer-cluster"]; got != consumer.cluster() {
			t.Errorf("%s is marked with cluster %q, want %q", child.GetName(), got, consumer.cluster())
		}
		if _, ok := child.GetAnnotations()["krop.opendefense.cloud/consumer-cluster"]; ok {
			t.Errorf("%s carries the annotation that is for expressions only", child.GetName())
		}
	}
	must(t, consumer.ownsByBinding(near, "bundles"))
	if len(far.GetOwnerReferences()) != 0 {
		t.Errorf("the provider's child has owners of another workspace: %v", far.GetOwnerReferences())
	}
	if len(far.GetName()) > 63 || far.GetName() == "marked" {
		t.Errorf("the provider's child is called %q", far.GetName())
	}
}

func TestDriftIsRepairedByEvent(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "drifts")
	created := consumer.create(bundle("steady", map[string]any{"text": "as told", "labels": map[string]any{"k": "v"}}))
	far := provider.child(configMaps, created, "far").GetName()

	consumer.patch(configMaps, "steady", `{"data":{"text":"edited"}}`)
	provider.patch(configMaps, far, `{"data":{"text":"edited"}}`)
	eventually(t, "edits are undone", func() error {
		if err := provider.has(configMaps, far, "as told", "data", "text"); err != nil {
			return err
		}
		return consumer.has(configMaps, "steady", "as told", "data", "text")
	})

	consumer.delete(configMaps, "steady-map")
	provider.delete(configMaps, far)
	eventually(t, "deleted children come back", func() error {
		if err := provider.has(configMaps, far, "as told", "data", "text"); err != nil {
			return err
		}
		return consumer.has(configMaps, "steady-map", "v", "data", "k")
	})
}

func TestRefusalByQuotaAtTheSecondLevelLeavesNothing(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "quota")
	quota := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ResourceQuota",
		"metadata": map[string]any{"name": "none"},
		"spec":     map[string]any{"hard": map[string]any{"count/secrets": "0"}},
	}}
	_, err := consumer.in(quotas).Create(t.Context(), quota, metav1.CreateOptions{})
	must(t, err)
	eventually(t, "the quota is enforced", func() error {
		return consumer.has(quotas, "none", "0", "status", "used", "count/secrets")
	})

	_, err = consumer.in(bundles).Create(t.Context(), bundle("toomuch", nil), metav1.CreateOptions{})
	if !apierrors.IsForbidden(err) {
		t.Fatalf("the answer is %v, want 403 of the quota", err)
	}
	must(t, consumer.missing(bundles, "toomuch"))
	must(t, consumer.missing(configMaps, "toomuch"))
	must(t, provider.hasNothingOf(consumer))
}

// TestEditOfABlueprintReachesInstances edits a blueprint of its own: instances converge to it, and what it no
// longer has is pruned.
func TestEditOfABlueprintReachesInstances(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "edits")
	publishNote(provider, "before")
	consumer.appliesBinding(noteBinding)
	note := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "edit.example.org/v1alpha1", "kind": "Note",
		"metadata": map[string]any{"name": "n"}, "spec": map[string]any{"text": "x"},
	}}
	_, err := consumer.in(notes).Create(t.Context(), note, metav1.CreateOptions{})
	must(t, err)
	must(t, consumer.has(configMaps, "n-before", "x", "data", "text"))

	publishNote(provider, "after")
	eventually(t, "instances converge", func() error {
		if err := consumer.has(configMaps, "n-after", "x", "data", "text"); err != nil {
			return err
		}
		return consumer.missing(configMaps, "n-before")
	})
	err = provider.Resource(blueprints).Delete(t.Context(), "notes", metav1.DeleteOptions{})
	if !apierrors.IsConflict(err) {
		t.Errorf("deleting a blueprint with an instance answers %v, want 409", err)
	}
	consumer.delete(notes, "n")
	eventually(t, "the instance is gone", func() error { return consumer.missing(notes, "n") })
	must(t, provider.Resource(blueprints).Delete(t.Context(), "notes", metav1.DeleteOptions{}))
	eventually(t, "the export is gone", func() error {
		_, err := provider.Resource(exports).Get(t.Context(), "notes.edit.example.org", metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return fmt.Errorf("the export: %v", err)
	})
}

// hasNothingOf says which ConfigMap the provider has for a consumer.
func (a actor) hasNothingOf(consumer actor) error {
	of := metav1.ListOptions{LabelSelector: v1alpha1.LabelConsumerCluster + "=" + consumer.cluster()}
	found, err := a.in(configMaps).List(a.t.Context(), of)
	if err == nil && len(found.Items) > 0 {
		err = fmt.Errorf("%s has ConfigMap %s of %s", a.user, found.Items[0].GetName(), consumer.user)
	}
	return err
}
