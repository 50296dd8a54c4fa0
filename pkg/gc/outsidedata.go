package gc

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
)

// sharingRetry is how often an orphan that shares its data is checked. The other object's end is no event for it.
const sharingRetry = time.Minute

func (o orphanedChild) mayNameData() bool {
	return o.target != v1alpha1.TargetConsumer && !engine.IsNested(o.live)
}

// leaving takes the names of data from the newest revision.
func (s sweep) leaving(o orphanedChild) reservation.Leaving {
	var program *engine.Program
	var node *engine.Node
	if s.kind != nil {
		program, _ = s.kind.current()
		node = program.NodeOf(o.live.GetLabels()[v1alpha1.LabelNode], o.key().GroupResource)
	}
	return reservation.Leaving{Object: o.found, Live: o.live, DataNames: nameguard.DataNamesOf(node, o.live.GroupVersionKind())}
}

// stillShares is only asked of a child that was given up for that reason. spare looks again before any deletion.
func (s sweep) stillShares(ctx context.Context, o orphanedChild) (bool, error) {
	if !o.mayNameData() || !reservation.IsGivenUp(o.live) {
		return false, nil
	}
	if s.holders[o.host] == nil {
		s.holders[o.host] = &nameguard.Holders{}
	}
	rule, err := s.holders[o.host].On(o.target).SharedBy(ctx, o.at, s.leaving(o))
	return rule != nil, err
}

// spare returns the child as it can be deleted without another object's data.
func (s sweep) spare(ctx context.Context, o orphanedChild) (*unstructured.Unstructured, error) {
	switch {
	case !o.mayNameData():
		return o.live, nil
	case o.elsewhere && reservation.IsManaged(o.live):
		return reservation.KeepExternal(ctx, o.at, s.leaving(o))
	default:
		return new(reservation.Holders).Spare(ctx, o.at, s.leaving(o))
	}
}
