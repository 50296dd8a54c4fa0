package compose_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestRecreatedDataIsAConditionUntilThatLossIsAcknowledged(t *testing.T) {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.write()
	lose := func(node string) *metav1.Condition {
		child := f.child(node)
		f.succeeds(f.client.CoreV1().ConfigMaps(child.Namespace).Delete(t.Context(), child.Name, metav1.DeleteOptions{}))
		f.settle()
		f.userWrites(nil)
		conditions, err := engine.StatusConditions(f.store.get())
		f.succeeds(err)
		return meta.FindStatusCondition(conditions, v1alpha1.ConditionDataRecreated)
	}
	if told := lose("note"); told != nil {
		t.Errorf("a child without data: %v", told)
	}
	for range 2 {
		told := lose("store")
		if told == nil {
			t.Fatal("nobody is told")
		}
		_, token, _ := strings.Cut(told.Message, v1alpha1.AnnotationAcknowledgeDataLoss+"=")
		f.annotateInstance(v1alpha1.AnnotationAcknowledgeDataLoss, token)
		if f.settle(); condition(t, f.store.get(), v1alpha1.ConditionDataRecreated) != "" {
			t.Fatal("the condition stays")
		}
	}
}

func TestChildrenFromAnEarlierNamespaceAreOnlyTakenBackOnRequest(t *testing.T) {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, "Orphan")
	first, second := f.store.get(), f.store.get()
	second.SetUID(instanceUID("second-" + f.consumerNamespace))
	f.succeeds(errors.Join(deletion.SetNamespace(first, "earlier"), deletion.SetNamespace(second, "present")))
	f.store.put(first)
	f.write()
	left := f.child("store").UID
	f.teardown()

	f.store.put(second)
	if status := f.refused(); status.Code != http.StatusConflict || !strings.Contains(status.Message, v1alpha1.AnnotationTakeBack+"=present") {
		t.Errorf("got %d: %s", status.Code, status.Message)
	}
	f.annotateInstance(v1alpha1.AnnotationTakeBack, "present")
	if f.write(); f.child("store").UID != left {
		t.Error("the child is not taken back")
	}
}
