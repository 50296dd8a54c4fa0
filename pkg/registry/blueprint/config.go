package blueprint

import (
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
	"go.opendefense.cloud/krop/pkg/registry/policy"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

// Publisher publishes programs in kcp. pkg/kcp implements it.
type Publisher interface {
	// Check fails as Publish would, as far as that can be known without writing.
	Check(ctx context.Context, program *engine.Program) error
	// CheckOwner fails with Conflict if the export exists and isn't the blueprint's.
	CheckOwner(ctx context.Context, export v1alpha1.ExportKey, blueprint string) error
	// Publish makes the export offer the program with these claims, and those that every export has. It resolves the
	// identities of the claimed APIs, joins claims of the same resource, and writes only what differs.
	Publish(ctx context.Context, program *engine.Program, claims []v1alpha1.PermissionClaim) (identityHash string, published []v1alpha1.PermissionClaim, err error)
	// EnsureRoles creates the ClusterRoles of a published program that are absent.
	EnsureRoles(ctx context.Context, program *engine.Program) error
	// Unpublish deletes the export and what belongs to it, as far as it is the blueprint's.
	Unpublish(ctx context.Context, export v1alpha1.ExportKey, blueprint string) error
	// IsEnding says whether a provider's workspace is being deleted, and HasLeft whether it is gone, or krop is not used there any more.
	// Both are false if that can't be known.
	IsEnding(ctx context.Context, cluster logicalcluster.Name) bool
	HasLeft(ctx context.Context, cluster logicalcluster.Name) bool
	// IsAbsent is HasLeft, and also tells of an absence that can't be proven.
	IsAbsent(ctx context.Context, cluster logicalcluster.Name) bool
}

// InstanceController is the controller of instances. gc.Exports implements it. Its methods start watches and enqueue; none waits for a pass.
type InstanceController interface {
	// Serve starts reconciling the instances of an export, or continues with other programs. The caller has to repeat the call
	// after an error.
	Serve(export v1alpha1.ExportKey, programs *registry.Programs, records *registry.Records) error
	Stop(export v1alpha1.ExportKey)
	// Again reconciles all instances of the export again.
	Again(export v1alpha1.ExportKey)
	// Abandon says that nothing in consumers' workspaces can be deleted for the export's instances.
	Abandon(export v1alpha1.ExportKey)
}

// Consumers knows who uses an export. kcp.Bindings implements it.
type Consumers interface {
	// Holders are the workspaces that have a binding to the export. known is false if they are not certainly all.
	Holders(ctx context.Context, export v1alpha1.ExportKey) (holders sets.Set[logicalcluster.Name], known bool)
	// ReadHolders is Holders, and says why they are not known.
	ReadHolders(ctx context.Context, export v1alpha1.ExportKey) (sets.Set[logicalcluster.Name], error)
	// Awaited counts the workspaces that have bound the export and not accepted all of the claims, and says which ones.
	Awaited(export v1alpha1.ExportKey, claims []v1alpha1.PermissionClaim) (waiting, of int, missing []v1alpha1.PermissionClaim)
	registry.Bindings
}

// Replicas knows the replicas of krop that run.
type Replicas interface {
	// AllKnowStages says that none of them would roll a revision out to all stages alike.
	AllKnowStages(ctx context.Context) (bool, error)
}

// Routing knows whether kcp routes a kind to krop.
type Routing interface {
	// Routed asks through a consumer's binding. bound is false while there is none; err says that the
	// question did not come to krop.
	Routed(ctx context.Context, export v1alpha1.ExportKey, resource schema.GroupVersionResource) (bound bool, err error)
	// ShardProblems says on which shards the export can't be used.
	ShardProblems(export v1alpha1.ExportKey) error
}

// Changes knows which kinds of which planes have changed a moment ago.
type Changes interface {
	// Changed says how long ago one of the kinds has changed, or may have. recently is false once all servers agree on them
	// again.
	Changed(workspace logicalcluster.Name, kinds engine.UsedKinds) (ago time.Duration, recently bool)
}

// Config is what REST and Reconciler work with.
type Config struct {
	// Export is krop's own.
	Export     v1alpha1.ExportKey
	Blueprints *kind.Store
	Revisions  *Revisions
	Locks      *registry.Locks
	Compiler   *Compiler
	// Catalog has what is served.
	Catalog *registry.Catalog
	// Instances makes the storage of the kinds that blueprints define.
	Instances *instance.Builder
	// Previews plans instances with blueprints that are not stored yet.
	Previews  Previewer
	Publisher Publisher
	Rights    plane.Rights
	// Hosts reaches the hosts of blueprints. If it is nil, only the kinds and rights of the administrator's host are checked.
	Hosts *plane.Set
	// SharedHost says which namespaces are open to a provider. May be nil.
	SharedHost *sharedhost.Gate
	Controller InstanceController
	Consumers  Consumers
	// Replicas may be nil if there are no others.
	Replicas Replicas
	Routing  Routing
	Changes  Changes
	// Orphans records blueprints whose provider is absent. If it is nil, they are only recorded in memory.
	Orphans *orphan.Ledger
	// GracePeriod is how long the blueprints of a provider are kept whose workspace krop has lost.
	GracePeriod time.Duration
	// Events tells providers of changes of conditions; may be nil.
	Events *events.Recorder
	// Policies follows the admission rules of providers; may be nil.
	Policies *policy.Enforcer
	// Functions may be nil. The names in pipelines are not checked then.
	Functions Functions
	// DefaultInstances may be nil. spec.defaultInstance creates nothing then.
	DefaultInstances defaultInstances
	// Routes may be nil. An export that is not being published then keeps the route that it has.
	Routes routeKeeper
}

// New makes the REST storage of blueprints, and the reconciler to which it hands what it has stored. It starts nothing.
func New(config Config) (*REST, *Reconciler) {
	if config.Orphans == nil {
		config.Orphans = orphan.NewLedger()
	}
	shared := &stores{Config: config, records: registry.NewRecords(config.Export, config.Blueprints, config.Locks)}
	if config.Compiler != nil {
		config.Compiler.stores = shared
	}
	reconciler := &Reconciler{stores: shared, since: time.Now(), summaries: &summaryCache{}}
	return &REST{Store: config.Blueprints.Main, Config: config, stores: shared, reconciler: reconciler}, reconciler
}
