package operations

import (
	"cmp"
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// startRecord is stored beside the records of objects. Its version is the revision of etcd from which changes count.
const startRecord = "start"

// markStart returns that revision. It is a new one if the Operation has another trigger, or selects other instances.
func (s *session) markStart(ctx context.Context) (int64, error) {
	name, followed := s.recordName(startRecord), operationplan.ShortHash(s.op.trigger(), s.op.Spec.For.Blueprint, engine.HashOf(s.op.Spec.For.Selector))
	stored, version, err := s.Changes.Get(ctx, name)
	if err != nil || string(stored) == followed {
		return version, err
	}
	if err := s.Changes.Put(ctx, name, []byte(followed)); err != nil {
		return 0, err
	}
	_, version, err = s.Changes.Get(ctx, name)
	return version, err
}

// firstValue is the value from which the changes of an object without a record count.
func (p *pass) firstValue(ctx context.Context, seen observation, hadRecord bool) (string, error) {
	changed := p.op.trigger() + ":" // no value has this hash
	switch isWatched := p.op.Spec.Watch != nil; {
	case !seen.changedAt.IsZero(), isWatched && !hadRecord && p.status.Trigger == p.op.trigger():
		return changed, nil
	case isWatched, seen.listedGeneration == 0:
		return seen.value, nil
	}
	// The instance may have been created and changed while no replica has followed the Operation.
	key := v1alpha1.InstanceKey{Cluster: logicalcluster.Name(seen.object.Cluster), Namespace: seen.object.Namespace, Name: seen.object.Name}
	first, err := p.source.instances.AsCreated(ctx, p.Storage, key, p.startedAt)
	switch isCompacted := apierrors.IsResourceExpired(err); {
	case isCompacted && seen.listedGeneration > 1: // a needless run is better than a lost one
		return changed, nil
	case err != nil && !isCompacted:
		return "", err
	case first == nil, first.GetUID() != seen.object.UID, !p.feed.selects(first):
		return seen.value, nil
	}
	then, _ := p.feed.observe(first) // the feed reports the failures of the current version
	return cmp.Or(then.value, p.feed.unknownValue()), nil
}
