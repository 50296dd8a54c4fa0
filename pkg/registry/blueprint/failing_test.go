package blueprint_test

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestABlueprintThatNoLongerCompilesCanBePausedAndDeletedByForce(t *testing.T) {
	for _, annotation := range []string{v1alpha1.AnnotationPaused, v1alpha1.AnnotationForceDelete} {
		t.Run(annotation, func(t *testing.T) {
			s := start(t)
			s.create(t, sized)
			s.kinds.are(planes{gone: true})
			if err := s.ensure(t); !apierrors.IsInvalid(err) {
				t.Fatalf("%v, want what is wrong", err)
			}
			changed := s.stored(t)
			v1alpha1.Annotate(changed, v1alpha1.AnnotationCluster, provider.String())
			write := func() error {
				_, _, err := s.main.Update(s.ctx, "widgets", rest.DefaultUpdatedObjectInfo(changed.DeepCopy()), nil, nil, false, &metav1.UpdateOptions{})
				return err
			}
			if err := write(); !apierrors.IsInvalid(err) {
				t.Errorf("a write that changes nothing: %v, want what is wrong", err)
			}
			v1alpha1.Annotate(changed, annotation, "true")
			if err := write(); err != nil {
				t.Fatal(err)
			}
			if got := s.stored(t).GetAnnotations()[annotation]; got != "true" {
				t.Errorf("the annotation is %q", got)
			}
		})
	}
}
