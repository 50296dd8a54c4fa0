package compose

import (
	"cmp"
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// mayNameData says whether the row's child has to be read before it is deleted, for its outside names. The program may lack its node.
func (r remover) mayNameData(row v1alpha1.ComposedResource) bool {
	if row.Target == v1alpha1.TargetConsumer || row.Nested {
		return false
	}
	program, resource := r.request.Program, row.Key().GroupResource
	node := program.NodeOf(row.ID, resource)
	if node == nil {
		return fate.IsCustom(resource.Group)
	}
	return node.Managed || len(node.DataNames)+len(nameguard.Lasting(node, node.GVK)) > 0
}

// spareExternal keeps outside data for the other objects that name it. It updates the preconditions if it changes the child.
func (r remover) spareExternal(ctx context.Context, row v1alpha1.ComposedResource, found located, only *metav1.Preconditions) error {
	if !r.mayNameData(row) {
		return nil
	}
	program, kind := r.request.Program, found.live.GroupVersionKind()
	node := program.NodeOf(row.ID, row.Key().GroupResource)
	child := reservation.Leaving{Object: found.child, Live: found.live, DataNames: nameguard.DataNamesOf(node, kind), With: sets.New[types.UID]()}
	for _, sibling := range r.inventory {
		if sibling.Kind == row.Kind && deletion.Decide(r.facts(sibling, nil)).Verdict == deletion.Delete {
			child.With.Insert(sibling.UID)
		}
	}
	spared, err := cmp.Or(r.holders, &nameguard.Holders{}).On(row.Target).Spare(ctx, found.at, child)
	if err != nil {
		return err
	}
	if only.ResourceVersion != nil {
		only.ResourceVersion = new(spared.GetResourceVersion())
	}
	site := reservation.Site{Target: row.Target, Provider: program.Export.Cluster, Host: r.request.hostKey().Name}
	reservation.ReviewNames(r.composer.Reservations, site, spared, nameguard.Lasting(node, kind))
	return nil
}

// giveUp leaves a child to the sweep, since its deletion would take another's data.
func (r remover) giveUp(ctx context.Context, row v1alpha1.ComposedResource, found located) removal {
	err := r.composer.Neighbours.RecordRelease(ctx, r.request.childAt(row.Key()))
	if err == nil {
		err = reservation.GiveUp(ctx, found.at, found.child, found.live)
	}
	if err != nil {
		return r.failed(ctx, row, err)
	}
	row.UID = found.live.GetUID()
	return removal{row: row, gone: true, spared: true, sharesData: true}
}
