package blueprint_test

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/registry/rest"
)

func TestAnEditWaitsUntilTheInstancesCanBeCheckedForDataLoss(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.addInstance(t)
	s.catalog.Remove(export) // as on a replica that has just started
	edited := s.stored(t)
	s.reconciler.Expect(edited)
	edited.Object["spec"] = object(t, strings.Replace(sized, "id: config", "id: other", 1)).Object["spec"]
	_, _, err := s.main.Update(s.ctx, "widgets", rest.DefaultUpdatedObjectInfo(edited), nil, nil, false, &metav1.UpdateOptions{})
	if !apierrors.IsServiceUnavailable(err) || s.get(t).Generation != 1 {
		t.Errorf("got %v and the generation %d, want 503 and no change", err, s.get(t).Generation)
	}
}
