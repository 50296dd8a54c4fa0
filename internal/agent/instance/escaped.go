package instance

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// An API server looks at an object's finalizers when a deletion begins, then runs admission, and then deletes the object as it is by
// then. So an instance escapes a finalizer that is added in between, and only the watch tells of its deletion.

// escapeWindow is the minute that an API server gives a request, and room for clocks that differ. An instance that goes past an older
// finalizer was removed from etcd, and nobody has asked for its data.
const escapeWindow = 5 * time.Minute

// Escaped takes the last state of a deleted instance. It returns what finalize needs of it, or nil if it has not escaped the finalizer.
func Escaped(last metav1.Object) *unstructured.Unstructured {
	isNew := slices.ContainsFunc(last.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager == api.Name && entry.Subresource == "" && entry.Time != nil && time.Since(entry.Time.Time) < escapeWindow
	})
	if !isNew || last.GetDeletionTimestamp() != nil || !slices.Contains(last.GetFinalizers(), api.Finalizer) {
		return nil
	}
	escaped := &unstructured.Unstructured{}
	escaped.SetNamespace(last.GetNamespace())
	escaped.SetName(last.GetName())
	escaped.SetUID(last.GetUID())
	escaped.SetLabels(last.GetLabels())
	escaped.SetAnnotations(last.GetAnnotations())
	return escaped
}

// finalizeEscaped forgets the instance once the workspace has accepted its deletion, or keeps it by a policy.
func (k *Kind) finalizeEscaped(ctx context.Context, memory *Memory) error {
	if memory.Escaped == nil {
		return nil
	}
	err := k.newPass(memory.Escaped, ignore).finalize(ctx)
	if err == nil {
		memory.Escaped = nil
	}
	return err
}
