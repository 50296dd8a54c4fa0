package compose

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAParentOnlyPassesOnARequestThatItsUserHasMade(t *testing.T) {
	for name, c := range map[string]struct {
		requestedHash string
		revision      int64
		want          v1alpha1.Cause
	}{
		"the user has asked for this update": {"planned", 1, v1alpha1.CauseInstanceChanged},
		"the user has asked for another one": {"earlier", 1, v1alpha1.CauseReferenceChanged},
		"an object that is read has changed": {"", 1, v1alpha1.CauseReferenceChanged},
		"the blueprint has changed":          {"", 2, v1alpha1.CauseRevisionChanged},
	} {
		nested := &unstructured.Unstructured{}
		v1alpha1.Annotate(nested, v1alpha1.AnnotationDesiredHash, "planned")
		s := &scope{revision: 1, request: Request{Program: &engine.Program{Revision: c.revision}, Instance: &unstructured.Unstructured{}}}
		update := s.withCause(attempt{child: engine.Child{Object: nested}, row: v1alpha1.ComposedResource{RequestedHash: c.requestedHash}})
		if got := update.GetAnnotations()[v1alpha1.AnnotationCause]; got != string(c.want) {
			t.Errorf("%s: the cause is %q, want %s", name, got, c.want)
		}
	}
}

func TestAnUpdateDuringAPauseKeepsOnlyTheCausesOfItsUser(t *testing.T) {
	withCause := func(cause v1alpha1.Cause) *unstructured.Unstructured {
		object := &unstructured.Unstructured{}
		object.SetName("db")
		if err := engine.SetComposition(object, v1alpha1.Composition{Resources: []v1alpha1.ComposedResource{{ID: "disk", Name: "disk", Cause: cause}}}); err != nil {
			t.Fatal(err)
		}
		return object
	}
	for name, c := range map[string]struct{ stored, found, want v1alpha1.Cause }{
		"it drops the child":                           {found: v1alpha1.CauseInstanceChanged, want: v1alpha1.CauseInstanceChanged},
		"it wants the child again":                     {stored: v1alpha1.CauseInstanceChanged},
		"a revision that is not applied would drop it": {found: v1alpha1.CauseDataLossAllowed},
	} {
		paused := withCause(c.stored)
		if err := CopyCauses(paused, withCause(c.found)); err != nil {
			t.Fatal(err)
		}
		if got, err := engine.CompositionOf(paused); err != nil || got.Resources[0].Cause != c.want {
			t.Errorf("%s: got %+v, %v, want the cause %q", name, got.Resources, err, c.want)
		}
	}
}

func TestALateDataPolicyReachesANestedInstanceThatIsBeingDeleted(t *testing.T) {
	nested := &unstructured.Unstructured{}
	row := v1alpha1.ComposedResource{Nested: true, DeletionPolicy: v1alpha1.DeletionRetain}
	if got := withLatePolicy(row, nested); got != nil {
		t.Errorf("one that is kept whole became %v", got)
	}
	nested.SetDeletionTimestamp(new(metav1.Now()))
	if got := withLatePolicy(row, nested); got == nil || got.GetAnnotations()[v1alpha1.AnnotationDeletionPolicy] != "Retain" {
		t.Errorf("got %v", got)
	}
}
