package compose_test

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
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

			inner.annotateInstance(v1alpha1.AnnotationCause, string(v1alpha1.CauseInstanceChanged))
			inner.userWrites(map[string]any{"engine": false})
			_, err := engines.Get(t.Context(), "engine", metav1.GetOptions{})
			state := rows(t, inner.store.get())["engine"][0].State
			if apierrors.IsNotFound(err) == isKept || (state == v1alpha1.StateOrphaned) != isKept {
				t.Errorf("want kept=%t: the child is %s (%v)", isKept, state, err)
			}
		})
	}
}
