package gc

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// awaitsRestoredInstance says whether a restore has replaced the child's instance by an earlier one of its name that lists the child. That
// one takes it back or is held, so the child is no orphan.
func (s sweep) awaitsRestoredInstance(ctx context.Context, o orphanedChild) (bool, error) {
	key := o.instanceKey()
	if s.kind == nil || o.parent != nil || key.Name == "" {
		return false, nil
	}
	restored, err := s.instances.Get(ctx, key)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	row := rowOf(restored, o.candidate)
	return row != nil && !engine.IsOrphaned(restored) && deletion.SuccessorOn(o.live, restored, key, *row) != "", nil
}
