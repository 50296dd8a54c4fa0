package gc

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// awaitsRestoredInstance says whether a restore has replaced the child's instance by another one of its name that lists the child. That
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
	if row == nil || engine.IsOrphaned(restored) {
		return false, nil
	}
	expectsChild := row.UID != "" || deletion.IsHeld(restored) // any other instance may be unable to take it
	return expectsChild && deletion.OtherWriterOf(o.live, restored, key, *row) != "", nil
}
