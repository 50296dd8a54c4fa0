package compose_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAHeldInstanceMarksThePresumedDataThatItLeaves(t *testing.T) {
	f, engines := newOperated(t, "spared", "size", "")
	f.write()
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, "Retain")
	request := f.request()
	request.Outdated = true
	_, _, err := f.composer.Teardown(f.Context(), request, f.store)
	f.succeeds(err)
	left, err := engines.Get(f.Context(), "engine", metav1.GetOptions{})
	f.succeeds(err)
	if got := left.GetAnnotations()[v1alpha1.AnnotationHoldsData]; got != "true" {
		t.Errorf("the engine has holds-data=%s, so the sweep would delete it", got)
	}
}
