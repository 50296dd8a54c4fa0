package gc

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/deletion"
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

// checkAwaitedBy asks the sweep for a look at the orphans that a held instance may take back. It doesn't write them, so they have no event.
func (k *servedKind) checkAwaitedBy(instance *unstructured.Unstructured) {
	if !deletion.IsHeld(instance) {
		return
	}
	for _, spec := range k.controller.config.Orphans.Unlisted(k.export, logicalcluster.From(instance)) {
		if spec.Instance.Namespace == instance.GetNamespace() && spec.Instance.Name == instance.GetName() {
			k.controller.addCandidate(candidateOfRecord(spec))
		}
	}
}
