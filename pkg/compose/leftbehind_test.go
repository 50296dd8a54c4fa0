package compose_test

import (
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// reread returns a ConfigMap as it is now, also if it is no child any more.
func (f *fixture) reread(earlier *corev1.ConfigMap) *corev1.ConfigMap {
	f.Helper()
	now, err := f.client.CoreV1().ConfigMaps(earlier.Namespace).Get(f.Context(), earlier.Name, metav1.GetOptions{})
	f.succeeds(err)
	return now
}

func TestAnOrphaningDeletionLeavesTheValuesOfAChild(t *testing.T) {
	f := newFixture(t, keyed, spec("key", "old"))
	f.write()
	child := f.child("config")
	f.annotateInstance(v1alpha1.AnnotationOrphanChildren, "true")
	if done, left := f.teardown(), f.reread(child); !done || !maps.Equal(left.Data, map[string]string{"old": "1"}) {
		t.Errorf("the teardown is done: %t. It has left %v", done, left.Data)
	}
}

func TestAnInstanceGetsItsRetainedDataBackWhenARevisionReturnsToItsName(t *testing.T) {
	const volumes = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {text: string}}
  dataPolicy: {allowed: [Retain]}
  resources:
  - id: near
    holdsData: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: first}, data: {text: "${schema.spec.text}"}}
  - id: far
    target: provider
    holdsData: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: first, namespace: PROVIDER}, data: {text: "${schema.spec.text}"}}
`
	f := newFixture(t, volumes, map[string]any{"text": "hello"})
	f.program.Revision = 1
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionRetain))
	f.write()
	data := map[string]*corev1.ConfigMap{"near": f.child("near"), "far": f.child("far")}
	moveTo := func(revision int64, blueprint string) {
		f.program = f.compile(blueprint)
		f.program.Revision = revision
		f.admit()
		f.settle()
	}

	moveTo(2, strings.ReplaceAll(volumes, "name: first", "name: second"))
	for node, first := range data {
		if left := f.reread(first); left.Annotations[v1alpha1.AnnotationRetained] != "true" {
			t.Errorf("the data of %s is not retained: %v", node, left.Annotations)
		}
		if second := f.child(node); second.Name == first.Name || second.Data["text"] != "hello" {
			t.Errorf("the child of %s is %s with %v", node, second.Name, second.Data)
		}
	}

	moveTo(3, volumes)
	for node, first := range data {
		if back := f.child(node); back.UID != first.UID || back.Annotations[v1alpha1.AnnotationRetained] != "" {
			t.Errorf("the child of %s is %s with %v, want %s, no longer retained", node, back.UID, back.Annotations, first.UID)
		}
	}
	if synced := condition(t, f.store.get(), v1alpha1.ConditionSynced); synced != "True" {
		t.Errorf("Synced is %q", synced)
	}
}
