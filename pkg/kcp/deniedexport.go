package kcp

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

// A shard answers with the same 403 if a consumer has not accepted a claim, and if it finds no right of krop's to the export's content.
// The provider may have removed that right, or the shard may have lost its copy of the provider's roles after a move. Listing the
// export's bindings tells these apart, since it needs no claim.

// ErrShardDenies says that a shard lets krop do nothing through an export, whatever consumers have accepted.
var ErrShardDenies = errors.New("denies krop all access through the APIExport, which only its provider or kcp's administrator can repair")

// denialPatience is how long a shard may take to learn of a provider's roles, after its start or after krop prepare.
const denialPatience = 10 * time.Second

// noteDenial records whether an attempt to list the bindings was denied.
func (s *shardBindings) noteDenial(result error) {
	s.of.bindings.client.learnUser(result)
	denied := apierrors.IsForbidden(result)
	s.change(func() *Event {
		if !denied {
			s.deniedSince = time.Time{}
		} else if s.deniedSince.IsZero() {
			s.deniedSince = time.Now()
		}
		was := s.denies
		if s.denies = denied && time.Since(s.deniedSince) > denialPatience; s.denies == was {
			return nil
		}
		return &Event{Type: ExportChanged}
	})
}

// denyingShards tells a provider which shards keep denying access through its export; nil if none does.
func (b *bindingStore) denyingShards(export v1alpha1.ExportKey) (err error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked := b.exports[export]
	if tracked == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(tracked.shards)) {
		if tracked.shards[name].denies {
			err = errors.Join(err, fmt.Errorf("%w: run krop prepare%s; if that doesn't help, as after a move of this workspace, the shard needs a restart",
				&ShardError{Shard: name, Err: ErrShardDenies}, b.client.setupFlags()))
		}
	}
	return err
}

// isNoProvider says that a workspace is known to have no binding to krop's own export. Denials through its exports are no outage.
func (b *bindingStore) isNoProvider(cluster logicalcluster.Name) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	for export, tracked := range b.exports {
		if export.Name == HomeExport {
			return tracked.knows(cluster) && !tracked.bound(cluster)
		}
	}
	return false
}

// toldDenials is a consumer's workspace that fails with a *ShardError instead of a denial which the consumer can do nothing about.
type toldDenials struct {
	workspace plane.Plane
	bindings  *AcceptedClaims
	export    v1alpha1.ExportKey
	consumer  logicalcluster.Name
}

// tell asks kcp only if neither a missing claim nor the provider's departure explains the denial.
func (t *toldDenials) tell(ctx context.Context, failure error) error {
	if failure == nil {
		return nil
	}
	denial, denied := plane.DeniedBy(failure)
	if denied && t.bindings.hasVoidWildcard(t.export, t.consumer, denial.Resource) {
		return claimscope.BlameWildcard(failure)
	}
	if !denied || !t.isUnexplained(denial) {
		return failure
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	shard, err := t.bindings.client.ShardOf(ctx, t.export, t.consumer)
	if err != nil {
		return failure
	}
	if _, err := t.bindings.client.bindings(shard, t.export).ListWithContext(ctx, metav1.ListOptions{Limit: 1}); apierrors.IsForbidden(err) {
		return &ShardError{Shard: shard.Name, Err: ErrShardDenies}
	}
	return failure
}

func (t *toldDenials) isUnexplained(denial plane.Denial) bool {
	if _, err := t.bindings.of(t.export); err != nil || t.bindings.isNoProvider(t.export.Cluster) {
		return false
	}
	claim := v1alpha1.PermissionClaim{Group: denial.Resource.Group, Resource: denial.Resource.Resource, Verbs: []string{denial.Verb}}
	missing, _ := t.bindings.Unaccepted(t.export, t.consumer, []v1alpha1.PermissionClaim{claim})
	return len(missing) == 0 || denial.Resource == apiBindings
}

// Get implements plane.Plane.
func (t *toldDenials) Get(ctx context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	live, err := t.workspace.Get(ctx, object)
	return live, t.tell(ctx, err)
}

// Find implements plane.Plane.
func (t *toldDenials) Find(ctx context.Context, object plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	live, at, err := t.workspace.Find(ctx, object)
	return live, at, t.tell(ctx, err)
}

// List implements plane.Plane.
func (t *toldDenials) List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options plane.ListOptions) ([]*unstructured.Unstructured, error) {
	found, err := t.workspace.List(ctx, gvr, namespace, options)
	return found, t.tell(ctx, err)
}

// Create implements plane.Plane.
func (t *toldDenials) Create(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	written, err := t.workspace.Create(ctx, gvr, object, options)
	return written, t.tell(ctx, err)
}

// Apply implements plane.Plane.
func (t *toldDenials) Apply(ctx context.Context, gvr schema.GroupVersionResource, desired, live *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	written, err := t.workspace.Apply(ctx, gvr, desired, live, options)
	return written, t.tell(ctx, err)
}

// Update implements plane.Plane.
func (t *toldDenials) Update(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	written, err := t.workspace.Update(ctx, gvr, object, options)
	return written, t.tell(ctx, err)
}

// Delete implements plane.Plane.
func (t *toldDenials) Delete(ctx context.Context, object plane.Object, only plane.DeleteOptions) (bool, error) {
	gone, err := t.workspace.Delete(ctx, object, only)
	return gone, t.tell(ctx, err)
}

// Log implements plane.Plane.
func (t *toldDenials) Log(ctx context.Context, pod plane.Object, query url.Values, limit int64) ([]byte, error) {
	return t.workspace.Log(ctx, pod, query, limit)
}
