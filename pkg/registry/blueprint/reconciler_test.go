package blueprint_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/controllers/blueprintloop"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
)

var _ blueprintloop.Reconciler = &blueprint.Reconciler{}

func TestTheReconcilerWaitsForTheRequestThatHasTheBlueprint(t *testing.T) {
	s := start(t)
	var err error
	s.publisher.onPublish = func() {
		s.publisher.onPublish = nil
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, err = s.reconciler.Reconcile(ctx, v1alpha1.InstanceKey{Cluster: key.Cluster, Name: key.Name}) // as the queue names it
	}
	s.create(t, widgets)
	if !errors.Is(err, context.DeadlineExceeded) || s.publisher.published != 1 {
		t.Errorf("%v, published %d times", err, s.publisher.published)
	}
}
