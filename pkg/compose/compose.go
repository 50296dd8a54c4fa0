// Package compose makes the children of an instance match a plan of pkg/engine. Preflight dry-runs them before the instance is
// stored. Apply creates and updates them afterwards, one level of dependencies after the other. Prune deletes children that the
// instance no longer needs. Teardown deletes all children of an instance that is being deleted.
//
// To follow a pass, read Apply, Preflight and planner.plan. A work has one type for each stage, and docs/architecture.md shows their
// order. They call the packages below pkg/compose/pass for subjects with their own state.
//
// The stored inventory lists a child before the child is created, and until the child is known to be gone. So no child is lost. An
// object belongs to the instance if it has the UID that the inventory records, or if the inventory records no UID yet and the
// object has the instance's labels. ownership_takeback.go says which objects it also takes after a restore. krop neither writes nor
// deletes others.
//
// One call may not finish the work: a child may wait for a value that a controller provides, for an object that is still being
// deleted, or for a plane that can't be reached. The next call continues.
package compose

import (
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/contest"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/namespacesetup"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/compose/respite"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
	"go.opendefense.cloud/krop/pkg/sharedhost"
	"go.opendefense.cloud/krop/pkg/storage/consumerpaths"
	"go.opendefense.cloud/krop/pkg/workload"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

const (
	// maxAttempts is how often one child is checked or written within one call. More than one is only needed
	// if somebody else changes it meanwhile. After these, the controller tries again, with its backoff.
	maxAttempts = 4
	// recordTimeout bounds storing the status of a call whose own time is up.
	recordTimeout = 5 * time.Second
)

// Request is one instance to be composed.
type Request struct {
	// Program is the compiled revision to compose with. Teardown and Prune only use its Export, and the API versions of its nodes.
	Program *engine.Program
	// Consumer is the instance's logical cluster.
	Consumer logicalcluster.Name
	// Instance as it is stored, or about to be. Its status.composition is the inventory. It is not changed.
	Instance *unstructured.Unstructured
	// Unaccepted are the claims that the consumer must accept before the instance can get the current revision. If there are any,
	// Program is the instance's present revision.
	Unaccepted []v1alpha1.PermissionClaim
	// Previous and Rejected are stored in the instance's status, beside the program's revision.
	Previous *v1alpha1.PreviousRevision
	Rejected *v1alpha1.RejectedRevision
	// Stored says that the instance was stored before. A claim that is not accepted then keeps children Pending; for a new
	// instance it is an error.
	Stored bool
	// Admission says that Preflight checks a write of the instance, and not another revision. Only a write can wait for other objects.
	Admission bool
	// DryRun says that the instance is not going to be stored. Preflight then answers with the status that
	// it would have once all children are applied.
	DryRun bool
	// Changes asks Preflight for Result.Changes, if DryRun is set.
	Changes bool
	// Before is the instance as it is stored, for the Preflight of an update. It tells which children the user drops, and which of
	// Result.Changes krop would make anyway. If it is nil, no data is deleted for the update.
	Before *unstructured.Unstructured
	// Redact removes from a change what the reader of Changes must not see. If it is nil, the reader is the consumer.
	Redact func(v1alpha1.ChildChange) v1alpha1.ChildChange
	// NamespaceDenied says why krop may not read the instance's namespace; nil if it may. Preflight reports it with
	// everything else that is wrong.
	NamespaceDenied error
	// Names are reserved for the children that the request is about to create. May be nil.
	Names *Reservation
	// Seen are children as Preflight or Apply has read them a moment ago, while the caller held the instance's lock. They are not read
	// again: if one has changed since, writing it fails with a Conflict, and then it is read. May be nil.
	Seen map[v1alpha1.ObjectKey]*unstructured.Unstructured
	// Cached is that of the Result that Seen is from.
	Cached sets.Set[v1alpha1.ObjectKey]
	// Version returns the resourceVersion at which a child was last seen to be the instance's, by its UID; empty if that isn't known.
	// As long as it is the same, the child can be deleted without reading it first. May be nil.
	Version func(child types.UID) string
	// SparesDryRun lets the Preflight of another revision leave out the dry run of a lone update. For Apply, it is Result.SparedDryRun.
	SparesDryRun bool
	// Consent is what the write of an update accepts.
	Consent consent.Write
	// SetupAge is how old the last check of an isolated namespace may be; zero for the default.
	SetupAge time.Duration
	// Unlisted are children of the instance that its inventory lacks. Their namespaces are not pruned.
	Unlisted []v1alpha1.ObjectKey
	// Outdated says that the instance is from an earlier namespace of its name. Teardown then leaves its data, as for one that is held.
	Outdated bool
	// ProviderLost says that the provider's workspace is being deleted, or is gone.
	ProviderLost bool
	// Throttled are the objects whose changes the controller answers late, for the condition Responsive.
	Throttled []v1alpha1.ObjectKey
	// Causes say why the Pods of children fail. A child without an entry keeps its stored cause until it is changed.
	Causes workload.Causes
	// Reads is called before Apply reads objects that the instance only refers to. The caller can then watch them without missing a
	// change. May be nil.
	Reads func([]engine.Reference)

	// host is the Host that a plan has chosen. Until then, it is the one in the instance's inventory.
	host string
	// resize is set once Apply has looked at volume claims. Until then, the stored one counts.
	resize *resize
	// isLive says that no child is taken from the cache.
	isLive bool
	// isUnordered says whether the instance is a default instance, or is part of one. That may take a read. It is nil outside of a work.
	isUnordered func() bool
}

// subject is what the packages below this one know of a request. It is outdated once a plan chooses a Host.
func (r Request) subject() pass.Instance {
	return pass.Instance{Program: r.Program, Consumer: r.Consumer, Object: r.Instance, ChosenHost: r.host, SetupAge: r.SetupAge}
}

func (r Request) instanceKey() v1alpha1.InstanceKey { return r.subject().Key() }

func (r Request) childAt(key v1alpha1.ObjectKey) deletion.Child { return r.subject().ChildAt(key) }

// version returns the API version in which to read a row's child: that of the program's node, or else the one that the child was
// written with.
func (r Request) version(row v1alpha1.ComposedResource) schema.GroupVersionResource {
	for i := range r.Program.Nodes {
		node := &r.Program.Nodes[i]
		if string(node.ID) == row.ID && node.GVR.GroupResource() == row.Key().GroupResource {
			return node.GVR
		}
	}
	return row.GVR()
}

// Result is what composing has come to.
type Result struct {
	// Instance is a copy of the request's instance with status (and, after Preflight, the finalizer) set.
	Instance *unstructured.Unstructured
	// Plan is the last plan that was made; nil if none was needed.
	Plan *engine.Plan
	// Seen are the instance's children as they were last read or written, for the next request.
	Seen map[v1alpha1.ObjectKey]*unstructured.Unstructured
	// Cached are those of Seen that Preflight has taken from the cache.
	Cached sets.Set[v1alpha1.ObjectKey]
	// SparedDryRun says that Preflight has used Request.SparesDryRun.
	SparedDryRun bool
	// TakesOver says that an object on a shared plane was this instance's child before, or is handed to it. Only Preflight sets it.
	TakesOver bool
	// TakesReleased says that the instance takes back data that a policy has kept, and that none of its own would keep. Only Preflight sets it.
	TakesReleased bool
	// Changes is what applying the instance would do to its children; nil unless the request asks for it.
	Changes *v1alpha1.Changes
	// Warnings are for the Warning header: failures after the instance was stored, and skipped dry runs.
	Warnings []string
	// PlaneWarnings are those of the dry runs outside of the consumer's workspace. Only the preview of a blueprint's edit has them.
	PlaneWarnings []string
	// Left are the children that Teardown or Prune has taken out of the inventory, and has left as they are. They are orphans now.
	Left []v1alpha1.ComposedResource
	// Contested says that another manager keeps changing a child, as the status says. It has to be renewed after ContestMemory.
	Contested bool
	// Again is when a pass is due without an event, as for a pipeline; 0 if none is. Apply sets it, and Teardown while last steps run.
	Again time.Duration
	// Unready has the children for which the next request should have Causes. Only Apply sets it.
	Unready workload.Instance
	// Err is the first error that is worth a retry; nil if all writable children are up to date.
	Err error
}

// StatusWriter stores the status of an instance: before children are written, so that none is lost, and after. registry.Records
// implements it.
type StatusWriter interface {
	// Record writes the status of next, and returns the instance as it is stored then. stored is the instance as it was last read or
	// written, with all its fields. If somebody else has written since, Record fails with a Conflict, and composing stops. If the status
	// is the same, nothing is written.
	Record(ctx context.Context, stored, next *unstructured.Unstructured) (*unstructured.Unstructured, error)
	// RecordIfRoom is Record for a status that can do without new values of the author's fields. It fails with a budget.Refusal if
	// these don't fit into the memory budget.
	RecordIfRoom(ctx context.Context, stored, next *unstructured.Unstructured) (*unstructured.Unstructured, error)
	// Get reads an instance without a cache; NotFound if there is none. It keeps an outdated replica from writing.
	Get(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error)
}

// Consumers knows the consumers' APIBindings. *kcp.Bindings is one.
type Consumers interface {
	// Owners returns owner references to the workspace's bindings to the export. They own the children in the workspace, so that
	// kcp's garbage collector deletes the children when all of these bindings are gone. There are none while a binding waits for
	// its successor. An error says that they can't be determined now.
	//
	// The instance itself can't be the owner. kcp doesn't store it, so its garbage collector would ask krop for the instance all
	// the time, and a single wrong answer would delete the children.
	Owners(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name) ([]metav1.OwnerReference, error)
	// ConfirmOwners checks the result of Owners without a cache.
	ConfirmOwners(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, owners []metav1.OwnerReference) error
	// Unaccepted returns those of the claims that the workspace has not accepted. known is false if that isn't known yet.
	Unaccepted(export v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) (missing []v1alpha1.PermissionClaim, known bool)
	// ConfirmUnaccepted is like Unaccepted, but asks kcp again, for decisions that must not be based on outdated information.
	ConfirmUnaccepted(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) []v1alpha1.PermissionClaim
}

// NestedInstances reads children that are instances from krop's own storage. *registry.Catalog is one.
type NestedInstances interface {
	// StoredChild returns a nil instance without an error if there certainly is none.
	StoredChild(ctx context.Context, parent v1alpha1.InstanceKey, row v1alpha1.ComposedResource) (v1alpha1.InstanceKey, *unstructured.Unstructured, error)
}

// Functions runs the pipelines of blueprints. Safe for concurrent use.
type Functions interface {
	// Run runs all steps of a call, or returns an answer to the same call whose TTL has not passed. Neither side changes the call or
	// the answer. Errors are *engine.FatalError, *engine.BadAnswerError or *engine.UnavailableError; any other counts as the last.
	Run(ctx context.Context, call *engine.Call) (*engine.Answer, error)
}

// Composer acts on plans. Safe for concurrent use; callers hold a lock per instance, so that no two calls are about the same one.
type Composer struct {
	// Events records what an instance's user may not expect; may be nil. It must not be changed once the composer is used.
	Events *events.Recorder
	// Nested reads nested instances; may be nil. It must not be changed once the composer is used.
	Nested NestedInstances
	// Functions runs pipelines. If it is nil, they are unavailable. It must not be changed once the composer is used.
	Functions Functions
	// Reservations has the names that consumers have reserved, such as an *etcd.Values. If it is nil, all references count as
	// shared. It must not be changed once the composer is used.
	Reservations reservation.Store
	// Neighbours knows the children of other instances. It must not be changed once the composer is used.
	Neighbours deletion.Neighbours
	// Fleet knows providers' Hosts and blueprints. It must not be changed once the composer is used.
	Fleet fleet
	// Cache is that of the planes. If it is nil, all children are read live. It must not be changed once the composer is used.
	Cache *childcache.Cache
	// SharedHost says which namespaces are open to a provider. If it is nil, all are. It must not be changed once the composer is used.
	SharedHost *sharedhost.Gate
	// Paths names consumers on their isolated namespaces; may be nil. It must not be changed once the composer is used.
	Paths *consumerpaths.Directory

	planes    plane.Planes
	consumers Consumers
	log       *rejection.Log
	contests  *contest.Tracker
	// normalized has the keys of that type.
	normalized *cache.LRUExpireCache
	setups     *namespacesetup.Recent
	passed     *nameguard.Passed
	respites   *respite.Tracker
	volumes    *volumes.Follower
	// reported has a hash of the functions' last results, by the instance's UID.
	reported *lru.Cache
}

// New makes a composer. If consumers is nil, children in consumers' workspaces have no owner, and all claims count as accepted.
func New(planes plane.Planes, consumers Consumers) *Composer {
	registerMetrics()
	return &Composer{
		Neighbours: deletion.NoNeighbours{}, Fleet: noFleet{}, setups: namespacesetup.NewRecent(), passed: nameguard.NewPassed(),
		planes: planes, consumers: consumers, log: rejection.NewLog(), contests: contest.NewTracker(),
		normalized: cache.NewLRUExpireCache(maxNormalized), reported: lru.New(maxReported), respites: respite.NewTracker(),
		volumes: volumes.NewFollower(),
	}
}

func (c *Composer) stored() deletion.Stored {
	if c.Nested == nil {
		return nil
	}
	return c.Nested.StoredChild
}

// origin is the stored version of the instance that a request starts from.
func (r Request) origin() *unstructured.Unstructured {
	if r.Before != nil {
		return r.Before
	}
	return r.Instance
}

func (r Request) hostKey() v1alpha1.HostKey { return r.subject().HostKey() }

// stored is the request for the instance as it was before the update.
func (r Request) stored() Request {
	r.Instance, r.Before = r.Before, nil
	return r
}

// WouldChangeChildren says of a result of Preflight whether Apply and Prune would create, update or delete a child.
func (r *Result) WouldChangeChildren() bool {
	if r.Plan == nil {
		return false
	}
	planned := 0
	for i := range r.Plan.Nodes {
		for _, child := range r.Plan.Nodes[i].Children {
			switch live := r.Seen[child.Key]; {
			case live == nil && child.Run.CleanedUp:
			case live != nil && (child.Run.CleanedUp || hashOf(live) == hashOf(child.Object)):
				planned++
			default:
				return true
			}
		}
	}
	return planned != len(r.Seen)
}

// ContestMemory is how long krop remembers a reverted change.
const ContestMemory = contest.Memory

// RevertPause returns how long to wait after a change of an instance's child before the instance is reconciled. Usually, that is not
// at all.
func (c *Composer) RevertPause(instance, child types.UID) time.Duration {
	return c.contests.Pause(instance, child)
}
