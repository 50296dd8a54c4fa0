package compose_test

import (
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/poll"
)

func TestOnlyARetainedCustomResourceOutlivesItsInstance(t *testing.T) {
	for name, retained := range map[string]bool{"retained": true, "without a policy": false} {
		t.Run(name, func(t *testing.T) {
			f, engines := newOperated(t, "all", "storageClassName", "")
			f.write()
			before, err := engines.Get(t.Context(), "engine", metav1.GetOptions{})
			f.succeeds(err)
			if retained {
				f.annotateInstance(v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionRetain))
				f.userWrites(nil)
			}
			poll.Within(time.Minute).Holds(t, "the teardown is done", f.teardown)
			switch after, err := engines.Get(t.Context(), "engine", metav1.GetOptions{}); {
			case !retained && !apierrors.IsNotFound(err):
				t.Errorf("got %v, want 404", err)
			case retained && (err != nil || after.GetUID() != before.GetUID() || after.GetGeneration() != before.GetGeneration() || after.GetDeletionTimestamp() != nil):
				t.Errorf("got %v, %v, want %v", after, err, before)
			}
		})
	}
}
