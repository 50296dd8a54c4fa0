package kcp

import (
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Bindings watches the APIBindings to each export that krop serves, through the export's virtual workspace, and what krop has published
// in the workspaces of these exports. Each embedded type does one job with them. Safe for concurrent use.
type Bindings struct {
	*bindingStore
	*Endpoints
	*AcceptedClaims
	*Ownership
	*Routing
	*UsageReader

	stops      map[logicalcluster.Name]context.CancelFunc // of the watches of published objects
	stopShards context.CancelFunc                         // nil until the first export is tracked
}

// Routing checks that kcp sends the requests for an export's kind to krop.
type Routing struct{ *bindingStore }

// UsageReader reads the Usages of consumers.
type UsageReader struct{ *bindingStore }

var _ plane.Consumers = &Bindings{}

// EventType says what has happened.
type EventType string

const (
	// BindingAdded says that a workspace has bound the export by now, so that its kind is served there. A
	// binding that kcp has yet to complete is only a change.
	BindingAdded EventType = "Added"
	// BindingChanged says that something about the binding has changed, such as the claims it accepts.
	BindingChanged EventType = "Changed"
	// BindingRemoved says that the watch has seen the deletion of the binding. This is only a hint: use Holders before deleting
	// anything.
	BindingRemoved EventType = "Removed"
	// BindingsListed says that all bindings of the export on a shard are known by now. It is sent once per shard, and names no binding.
	BindingsListed EventType = "Listed"
	// ExportChanged says that somebody has changed or deleted what krop has published: the export, or its endpoint slice.
	// It is also sent when a shard comes, goes, fails or recovers.
	ExportChanged EventType = "ExportChanged"
)

// Event says what has happened to an export, or to a workspace's binding to it.
type Event struct {
	Type    EventType
	Export  v1alpha1.ExportKey
	Cluster logicalcluster.Name
	// Deleting is the UID of a binding whose deletion has begun with this change, and Orphaning says that it keeps its dependents. A
	// binding that moves to another shard, or is missing after a restore, is removed without such an event.
	Deleting  types.UID
	Orphaning bool
}

// NewBindings makes a Bindings that follows nothing yet.
func NewBindings(client *Client) *Bindings {
	store := &bindingStore{client: client, exports: map[v1alpha1.ExportKey]*trackedExport{}, handle: func(Event) {}}
	return &Bindings{
		bindingStore: store, Endpoints: &Endpoints{store}, AcceptedClaims: &AcceptedClaims{store}, Ownership: &Ownership{store},
		Routing: &Routing{store}, UsageReader: &UsageReader{store}, stops: map[logicalcluster.Name]context.CancelFunc{},
	}
}

// Subscribe sets the function that is called for every event, one export's in order. It must be set before Track. It must return
// quickly and must not call Track, Untrack or Close.
func (b *Bindings) Subscribe(handle func(Event)) { b.handle = handle }

// Track follows an export until Untrack or Close. Tracking it again changes nothing.
func (b *Bindings) Track(export v1alpha1.ExportKey) (err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, ok := b.exports[export]; ok {
		return nil
	}
	if b.stops[export.Cluster] == nil && isPublished(export) {
		if b.stops[export.Cluster], err = b.followPublished(export.Cluster); err != nil {
			return err
		}
	}
	if b.stopShards == nil {
		b.stopShards = b.followShards()
	}
	shards, _ := b.client.shards.current()
	b.exports[export] = newTrackedExport(b.bindingStore, export)
	b.exports[export].setShards(shards)
	b.tracking.Broadcast()
	return nil
}

// isPublished says whether krop publishes the export, and repairs it: krop bootstrap publishes the others.
func isPublished(export v1alpha1.ExportKey) bool {
	return export.Name != HomeExport && export.Name != UsageExport
}

// Untrack stops following an export, and forgets what was known of it. No event is sent.
func (b *Bindings) Untrack(export v1alpha1.ExportKey) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.routed.Delete(export)
	if tracked, ok := b.exports[export]; ok {
		tracked.stop()
		delete(b.exports, export)
	}
	for other := range b.exports {
		if other.Cluster == export.Cluster && isPublished(other) {
			return
		}
	}
	if stop := b.stops[export.Cluster]; stop != nil {
		stop()
		delete(b.stops, export.Cluster)
	}
}

// Close stops following everything.
func (b *Bindings) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, tracked := range b.exports {
		tracked.stop()
	}
	for _, stop := range b.stops {
		stop()
	}
	if b.stopShards != nil {
		b.stopShards()
		b.stopShards = nil
	}
	clear(b.exports)
	clear(b.stops)
}

const (
	// confirmTimeout bounds a read that a request waits for.
	confirmTimeout = 3 * time.Second
	// holdersTimeout bounds a read that nobody waits for: that of an export with thousands of bindings.
	holdersTimeout = 30 * time.Second
)

// Bound says whether the workspace has bound the export. known is false if that can't be determined, or if there were too many such
// questions. Then bound means nothing. It waits for a kcp that is slow to show a new export or binding.
func (b *Bindings) Bound(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name) (bound, known bool) {
	tracked, err := b.of(export)
	if err != nil {
		return false, false
	}
	waiting, cancel := withPatience(ctx)
	defer cancel()
	tracked.await(waiting, cluster, tracked.knows)
	found, err := b.find(ctx, export, cluster, func(binding *ConsumerBinding) bool { return binding.Bound })
	if err == nil || apierrors.IsForbidden(err) {
		return found != nil, err == nil
	}
	bound = tracked.await(waiting, cluster, tracked.bound) // the watch may succeed where the read has failed
	return bound, bound
}

// Clusters are the workspaces that were seen to have bound the export.
func (b *Bindings) Clusters(export v1alpha1.ExportKey) []logicalcluster.Name {
	return b.clustersOf(export)
}
