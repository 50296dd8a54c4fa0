package compose_test

import (
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// restoreChild deletes the child of a node, and creates it again as from its YAML.
func (f *fixture) restoreChild(node string) *corev1.ConfigMap {
	f.Helper()
	child := f.child(node)
	f.remove(child.Namespace, child.Name)
	child.UID, child.ResourceVersion, child.ManagedFields = "", "", nil
	restored, err := f.client.CoreV1().ConfigMaps(child.Namespace).Create(f.Context(), child, metav1.CreateOptions{})
	f.succeeds(err)
	return restored
}

// giveBack sets the annotation with which a user hands an object over to the instance that it names.
func (f *fixture) giveBack(child *corev1.ConfigMap) {
	f.Helper()
	child.Annotations[v1alpha1.AnnotationReleasedBy] = child.Annotations[v1alpha1.AnnotationInstance]
	_, err := f.client.CoreV1().ConfigMaps(child.Namespace).Update(f.Context(), child, metav1.UpdateOptions{})
	f.succeeds(err)
}

// replaceInstance puts a new instance of the same name in the place of the stored one, without a teardown.
func (f *fixture) replaceInstance() {
	next := withoutStatus(f.store.get())
	next.SetUID(instanceUID(string(next.GetUID())))
	f.store.put(next)
}

func (f *fixture) expectConflictAbout(part string) {
	f.Helper()
	if status := f.refused(); status.Code != http.StatusConflict || !strings.Contains(status.Message, part) {
		f.Errorf("got %d %q, want 409 with %q", status.Code, status.Message, part)
	}
}

func (f *fixture) expectTakenBack(node string, child *corev1.ConfigMap) {
	f.Helper()
	if got := rows(f.T, f.write().Instance)[node][0].UID; got != child.UID {
		f.Errorf("the child of %s is %s, want %s", node, got, child.UID)
	}
}

func TestARestoredChildIsTakenBackUnlessAConsumerMayHaveReplacedIt(t *testing.T) {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.write()
	f.expectTakenBack("store", f.restoreChild("store"))

	replaced := f.restoreChild("note")
	f.expectConflictAbout("has replaced the child")
	f.giveBack(replaced)
	f.expectTakenBack("note", replaced)
}

func TestANewInstanceTakesBackChildrenThatWereRestoredBeforeIt(t *testing.T) {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.write()
	data, note := f.restoreChild("store"), f.restoreChild("note")
	f.replaceInstance()
	f.expectTakenBack("store", data)
	f.expectTakenBack("note", note)
}

func TestRetainedDataThatHasOutlivedItsBindingIsOnlyTakenBackOnRequest(t *testing.T) {
	f := newFixture(t, withSettings+"    deletionPolicy: Retain\n", map[string]any{})
	bound := &bindings{names: []string{"old"}}
	f.composer = compose.New(f.planes, bound)
	f.write()
	retained := f.child("settings")
	if len(retained.OwnerReferences) > 0 {
		t.Errorf("kcp would delete it with %v", retained.OwnerReferences)
	}

	bound.names = []string{"new"}
	f.replaceInstance()
	f.expectConflictAbout("retained when its instance was deleted with the APIBinding")
	f.giveBack(retained)
	f.expectTakenBack("settings", retained)
}

func TestANewProtectionTakesTheBindingOffTheChildrenWithoutAPass(t *testing.T) {
	f, _ := newSafeguarded(t)
	f.annotateInstance(v1alpha1.AnnotationProtected, "true")
	f.succeeds(f.composer.Mark(t.Context(), f.request()))
	if child := f.child("settings"); len(child.OwnerReferences) > 0 || !deletion.IsProtected(child) {
		t.Errorf("the child has the owners %v and the annotations %v", child.OwnerReferences, child.Annotations)
	}
}
