package compose_test

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
)

// nestIn writes the instance with the marks that a parent has put on a child with data, as if it were that child.
func (f *fixture) nestIn(parent *fixture) {
	f.Helper()
	instance, child := f.store.get(), parent.child("store")
	instance.SetLabels(child.Labels)
	instance.SetAnnotations(child.Annotations)
	f.store.put(instance)
	f.write()
}

// parentWrites is an update of a nested instance by its parent.
func (f *fixture) parentWrites(cause v1alpha1.Cause, spec map[string]any) (*compose.Result, error) {
	return f.tries(func() {
		f.change(spec)
		f.annotateInstance(v1alpha1.AnnotationDesiredHash, engine.HashOf(spec))
		f.annotateInstance(v1alpha1.AnnotationCause, string(cause))
	}, nil)
}

func TestAParentsRetainReachesDataTwoLevelsDown(t *testing.T) {
	for policy, isKept := range map[string]bool{"Retain": true, "Delete": false} {
		t.Run(policy, func(t *testing.T) {
			spec := map[string]any{"size": "1", "note": "a"}
			outer, middle := newFixture(t, sized, spec), newFixture(t, sized, spec)
			inner, engines := newOperated(t, "all", "label", "") // its engine shows no sign of data
			outer.annotateInstance(v1alpha1.AnnotationDataPolicy, policy)
			outer.write()
			middle.nestIn(outer)
			inner.nestIn(middle)

			_, err := inner.parentWrites(v1alpha1.CauseInstanceChanged, map[string]any{"engine": false})
			inner.succeeds(err)
			_, err = engines.Get(t.Context(), "engine", metav1.GetOptions{})
			state := rows(t, inner.store.get())["engine"][0].State
			if apierrors.IsNotFound(err) == isKept {
				t.Errorf("want kept=%t: the child is %s (%v)", isKept, state, err)
			}
		})
	}
}
