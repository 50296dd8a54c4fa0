package agent

import (
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

func TestLongAScaleIsRejectedIfAChildWouldBe(t *testing.T) {
	must(t, offer(t.Context(), "scaling", "scaling"))
	s := newScene(t, "scaling", "scaling")
	s.connect()
	s.ready("a", "")
	scale := func(replicas int) error {
		body := fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, replicas)
		_, err := s.local.of(s.local.stores).Patch(t.Context(), "a", types.MergePatchType, body, metav1.PatchOptions{}, "scale")
		return err
	}
	must(t, scale(3))
	s.local.awaitStore("a", isReady, field(3, "status", "size"))
	if err := scale(0); !apierrors.IsInvalid(err) {
		t.Errorf("a scale that makes a child invalid: %v", err)
	}
	s.local.hasStore("a", field(3, "spec", "size"))
	s.disconnect()
}
