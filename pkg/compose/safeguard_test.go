package compose_test

import (
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
)

// newSafeguarded has one child, which the binding "old" owns.
func newSafeguarded(t *testing.T) (*fixture, *bindings) {
	f := newFixture(t, `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org}
  resources:
  - id: settings
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: CONSUMER}, data: {by: krop}}
`, nil)
	bound := &bindings{names: []string{"old"}}
	f.composer = compose.New(f.planes, bound)
	f.write()
	return f, bound
}

// safeguard returns the child before and after the call.
func (f *fixture) safeguard(edit func(*corev1.ConfigMap)) (before, after *corev1.ConfigMap) {
	f.Helper()
	child, configMaps := f.child("settings"), f.client.CoreV1().ConfigMaps(f.consumerNamespace)
	edit(child)
	before, err := configMaps.Update(f.Context(), child, metav1.UpdateOptions{})
	if err != nil {
		f.Fatal(err)
	}
	if err := f.composer.Safeguard(f.Context(), f.request()); err != nil {
		f.Fatal(err)
	}
	if after, err = configMaps.Get(f.Context(), child.Name, metav1.GetOptions{}); err != nil {
		f.Fatal(err)
	}
	return before, after
}

func TestSafeguardMarksAndDisownsAChildOfAnEarlierRelease(t *testing.T) {
	f, _ := newSafeguarded(t)
	instance, want := f.store.get(), f.child("settings").Annotations
	v1alpha1.Annotate(instance, v1alpha1.AnnotationProtected, "true")
	f.store.put(instance)
	_, got := f.safeguard(func(child *corev1.ConfigMap) {
		child.Data["by"] = "hand"
		for _, mark := range []string{v1alpha1.AnnotationInstance, v1alpha1.AnnotationHoldsData, v1alpha1.AnnotationInstanceProtected, v1alpha1.AnnotationDeletionPolicy} {
			delete(child.Annotations, mark)
		}
	})
	want[v1alpha1.AnnotationInstanceProtected] = "true"
	if !maps.Equal(got.Annotations, want) || len(got.OwnerReferences) > 0 || got.Data["by"] != "hand" {
		t.Errorf("got %v, want the annotations %v, no owner and the same data", got, want)
	}
}

func TestSafeguardFollowsTheBindings(t *testing.T) {
	f, bound := newSafeguarded(t)
	bound.names = []string{"successor"}
	if _, got := f.safeguard(func(*corev1.ConfigMap) {}); len(got.OwnerReferences) != 1 || got.OwnerReferences[0].Name != "successor" {
		t.Errorf("the owners are %v, want the successor", got.OwnerReferences)
	}
}

func TestSafeguardTakesNoProtectionAway(t *testing.T) {
	for name, edit := range map[string]func(*corev1.ConfigMap){
		"unchanged": func(*corev1.ConfigMap) {},
		"released":  func(child *corev1.ConfigMap) { child.Labels, child.Annotations, child.OwnerReferences = nil, nil, nil },
		"newer": func(child *corev1.ConfigMap) {
			child.OwnerReferences = nil
			child.Annotations[v1alpha1.AnnotationInstanceProtected] = "true"
			child.Annotations[v1alpha1.AnnotationHoldsData] = string(v1alpha1.DataHeld)
			child.Annotations[v1alpha1.AnnotationDeletionPolicy] = string(v1alpha1.DeletionRetain)
		},
	} {
		f, _ := newSafeguarded(t)
		if before, after := f.safeguard(edit); before.ResourceVersion != after.ResourceVersion {
			t.Errorf("a child that is %s was changed to %v", name, after)
		}
	}
}

func TestSafeguardFollowsTheBindingsWithAChildThatTheRevisionLacks(t *testing.T) {
	f, bound := newSafeguarded(t)
	f.program = f.compile(`
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org}
  resources:
  - id: store
    target: provider
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: store, namespace: PROVIDER}}
`)
	bound.names = []string{"successor"}
	_, got := f.safeguard(func(*corev1.ConfigMap) {})
	if len(got.OwnerReferences) != 1 || got.OwnerReferences[0].Name != "successor" {
		t.Errorf("the owners are %v, want the successor", got.OwnerReferences)
	}
}
