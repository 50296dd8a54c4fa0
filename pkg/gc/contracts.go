package gc

import (
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Instances is the storage of the instances of one kind. registry.Records implements it. Implementations are safe for concurrent
// use, and comparable: a different value means that the storage was replaced.
type Instances interface {
	compose.StatusWriter
	// UIDsIn returns the UIDs of the stored instances of a cluster. It reads etcd, and no cache: the result has every instance
	// that was stored before the call and not deleted before its end. If it can't read all of them, it returns an error.
	UIDsIn(ctx context.Context, cluster logicalcluster.Name) (sets.Set[types.UID], error)
	// ListerWatcher lists and watches the instances of all clusters. A list is always complete.
	ListerWatcher() informer.Source
	// DeleteExactly asks for the deletion of the instance with this UID; Conflict if there is another by now. krop's
	// finalizer holds it until its children are gone.
	DeleteExactly(ctx context.Context, key v1alpha1.InstanceKey, uid types.UID) error
	// DeleteWithData also ends the protection of the instance, so that its data goes with it.
	DeleteWithData(ctx context.Context, key v1alpha1.InstanceKey, uid types.UID) error
	// Finalize takes krop's finalizer off; the object goes if it was the last.
	Finalize(ctx context.Context, instance *unstructured.Unstructured) error
	// Labelled says whether the watch cache has the instance with the labels that kcp needs to show it to exports that claim its
	// kind.
	Labelled(ctx context.Context, key v1alpha1.InstanceKey) (bool, error)
	// Relabel updates these labels of the stored instance. The caller holds the instance's lock. It returns the instance before and
	// after the update; nil if it is gone.
	Relabel(ctx context.Context, key v1alpha1.InstanceKey) (before, after *unstructured.Unstructured, err error)
	// Lock takes the instance's lock. Until unlock is called, no request changes the instance's children, and no other pass
	// reconciles it. It only fails if ctx ends first.
	Lock(ctx context.Context, key v1alpha1.InstanceKey) (unlock func(), err error)
}

// Composer writes and deletes the children of an instance. compose.Composer implements it.
type Composer interface {
	// Preflight dry-runs the instance's children. It fails if they can't be as the program says.
	Preflight(ctx context.Context, request compose.Request) (*compose.Result, error)
	// Apply writes the instance's children, one level of dependencies after the other, and its status. A Conflict means that
	// somebody else has written meanwhile: read again, and start over.
	Apply(ctx context.Context, request compose.Request, statuses compose.StatusWriter) (*compose.Result, error)
	// Prune deletes the children that are in the inventory and no longer in the plan.
	Prune(ctx context.Context, request compose.Request, plan *engine.Plan, statuses compose.StatusWriter) (*compose.Result, error)
	// Teardown continues to delete all children. done says that none is left.
	Teardown(ctx context.Context, request compose.Request, statuses compose.StatusWriter) (done bool, result *compose.Result, err error)
	// Expire deletes some children of an orphan.
	Expire(ctx context.Context, request compose.Request, children []v1alpha1.ComposedResource, facts deletion.Facts, statuses compose.StatusWriter) (*compose.Result, error)
	// RevertPause returns how long to wait after a change of an instance's child, if another manager keeps changing it.
	RevertPause(instance, child types.UID) time.Duration
}

// Bindings reads which consumers have bound an export. kcp.Bindings implements it. Implementations are safe for concurrent use.
type Bindings interface {
	// Holders are the clusters that have a binding to the export in any phase, even if it is not Bound yet or is being deleted.
	// known says that the result is complete. It must only be true after a successful, consistent read from all shards that krop knows,
	// and never because of an error, of missing rights or of a cache. Kcp says whether there may be others.
	Holders(ctx context.Context, export v1alpha1.ExportKey) (holders sets.Set[logicalcluster.Name], known bool)
	// LastingAmong is Holders for some consumers, and says of each whether one of its bindings is not being deleted. unknown are
	// those whose shard doesn't answer. doubtful were not found, but may be on a shard that could not be asked.
	LastingAmong(ctx context.Context, export v1alpha1.ExportKey, consumers sets.Set[logicalcluster.Name]) (holders map[logicalcluster.Name]bool, unknown, doubtful sets.Set[logicalcluster.Name])
	// IsOnEmptyShard says that the consumer's shard may have lost its data.
	IsOnEmptyShard(consumer logicalcluster.Name) bool
	// Expect says which consumers have instances.
	Expect(export v1alpha1.ExportKey, consumers []logicalcluster.Name)
	// PathOf asks no server. If the path is empty, known says that the workspace has no binding.
	PathOf(cluster logicalcluster.Name) (path logicalcluster.Path, known bool)
}

// unknownBindings is used where nobody knows of bindings: then no binding is ever known to be gone.
type unknownBindings struct{}

func (unknownBindings) Holders(context.Context, v1alpha1.ExportKey) (holders sets.Set[logicalcluster.Name], known bool) {
	return nil, false
}

func (unknownBindings) LastingAmong(_ context.Context, _ v1alpha1.ExportKey, consumers sets.Set[logicalcluster.Name]) (holders map[logicalcluster.Name]bool, unknown, doubtful sets.Set[logicalcluster.Name]) {
	return nil, consumers, nil
}

func (unknownBindings) IsOnEmptyShard(logicalcluster.Name) bool { return false }

func (unknownBindings) Expect(v1alpha1.ExportKey, []logicalcluster.Name) {}

func (unknownBindings) PathOf(logicalcluster.Name) (path logicalcluster.Path, known bool) {
	return logicalcluster.Path{}, false
}

// Kcp says whether an absence is proven. kcp.Client implements it. All methods return false if they can't tell.
type Kcp interface {
	// ProvesAbsence says that krop asks every shard on which the workspace may be.
	ProvesAbsence(ctx context.Context, cluster logicalcluster.Name) bool
	// HasLeft says whether a provider's workspace is gone, or krop is not used there any more.
	HasLeft(ctx context.Context, cluster logicalcluster.Name) bool
	// IsAbsent is HasLeft without its proof.
	IsAbsent(ctx context.Context, cluster logicalcluster.Name) bool
}

// unknownKcp proves nothing.
type unknownKcp struct{}

func (unknownKcp) ProvesAbsence(context.Context, logicalcluster.Name) bool { return false }

func (unknownKcp) HasLeft(context.Context, logicalcluster.Name) bool { return false }

func (unknownKcp) IsAbsent(context.Context, logicalcluster.Name) bool { return false }
