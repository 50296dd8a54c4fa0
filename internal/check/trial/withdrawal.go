package trial

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/client/offerings"
)

// lastSteps take the API of the other steps away, also from the provider's other orders.
func (o *order) lastSteps() []step {
	return []step{{
		name: "withdraw", run: o.useAfterWithdrawal,
		action: "If second-api passes, this kcp most likely loses the endpoint slices of a workspace when one export goes. See " + aboutSlices,
	}}
}

// useAfterWithdrawal is needed since a newer kcp caches an export's slice through an object that goes with the export, and empties
// its cache then. Claimants cannot be the API that stays, since they compose the first one.
func (o *order) useAfterWithdrawal(ctx context.Context) (success, error) {
	if err := o.from.publish(ctx, spares); err != nil {
		return success{}, err
	}
	c := o.first.ordering(spares, "spare")
	err := o.await(ctx,
		func() error { return c.bind(ctx, spares, offerings.Options{}) },
		func() error { return c.checkBound(ctx, spares) },
		func() error { return c.checkServed(ctx, spares) },
		func() error { return c.checkAccepts(ctx) },
	)
	if err != nil {
		return success{}, err
	}
	withdraw := func() error {
		return o.until(ctx,
			func() error { return o.from.withdrawOne(ctx, claimants) },
			func() error { return o.from.withdrawOne(ctx, trials) },
			func() error { return o.from.checkUnpublished(ctx, claimants) },
			func() error { return o.from.checkUnpublished(ctx, trials) },
		)
	}
	return success{message: "a later blueprint still works after the first is withdrawn"}, o.until(ctx,
		func() error { return c.instances().whileListing(ctx, withdraw) },
		func() error { return c.create(ctx, orderedText) },
		func() error { return c.checkComposed(ctx, orderedText) },
		func() error { return c.findKind(ctx, spares) },
		func() error { return c.deleteInstance(ctx) },
	)
}

// withdrawOne deletes a blueprint with its instances, and is pending until it is gone. Those are the trial's, since it has offered its
// APIs to nobody.
func (s *site) withdrawOne(ctx context.Context, b blueprint) error {
	object := s.blueprints().named(b.plural)
	err := object.Delete(ctx, nil)
	if err == nil {
		err = object.checkGone(ctx, "it")
	}
	if err != nil {
		return fmt.Errorf("deleting the blueprint %s: %w", b.plural, err)
	}
	return nil
}

// checkUnpublished is pending until kcp has finished with the export, so that a harm to the others has been done by then.
func (s *site) checkUnpublished(ctx context.Context, b blueprint) error {
	export := s.exportOf(b)
	if err := s.server.resource(s.provider.path, exportsPath).named(export).checkGone(ctx, "the APIExport "+export); err != nil {
		return err
	}
	cached, err := get[metav1.PartialObjectMetadataList](ctx, s.server.resource(s.provider.path, cachedResourcesPath))
	if apierrors.IsNotFound(err) {
		return nil // kcp v0.32 has no such kind
	}
	for _, each := range cached.Items {
		if slices.ContainsFunc(each.OwnerReferences, func(owner metav1.OwnerReference) bool { return owner.Name == export }) {
			return pending(errors.New("kcp still has the ClusterCachedResource of the APIExport " + export))
		}
	}
	return err
}
