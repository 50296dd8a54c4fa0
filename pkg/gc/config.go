package gc

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
	"go.opendefense.cloud/krop/pkg/storage/leases"
)

const (
	// DefaultResync is how often an instance is looked at without any event. resync.go says what it finds of lost events.
	DefaultResync = 10 * time.Minute

	// DefaultWorkers is how many passes run at once. A pass mostly waits for API servers, some 10 ms a call:
	// this allows about a thousand passes a second and as many calls in flight as a kcp shard takes
	// from one client without queuing them. No tenant has more than budget.Passes of them.
	DefaultWorkers = 32

	// passTimeout bounds one pass, so that a plane that hangs can't hold a worker and the instance's
	// lock for good. A slow plane's answers come in seconds.
	passTimeout = time.Minute

	// StalledAfter is how old Tick may be before the controller counts as stuck: twice the time limit of a pass.
	StalledAfter = 2 * passTimeout

	// maxConflicts is how often a pass starts over at once because somebody else has written meanwhile. After that, it
	// backs off.
	maxConflicts = 3

	// lockPatience is how long a worker waits for an instance that a request is composing. Then it reconciles others, and
	// tries again after lockRetry.
	lockPatience = 100 * time.Millisecond
	lockRetry    = 100 * time.Millisecond

	// Failed passes are tried again after retryFirst, and twice as long each time up to retryMost. Most
	// causes end with an event that comes first; those that don't (a quota that was raised, a plane
	// that is back) are noticed within retryMost.
	retryFirst = 100 * time.Millisecond
	retryMost  = time.Minute

	// If a pass waits until children are gone, another one follows after recheckFirst to recheckMost. Usually an event comes
	// earlier. There is none if the watch is interrupted, or if the consumer has revoked the claim.
	recheckFirst = time.Second
	recheckMost  = 30 * time.Second

	// delayJitter spreads what failed together, as a part of each delay.
	delayJitter = 0.2
)

// InstanceConfig is what the controller of instances is made from.
type InstanceConfig struct {
	Composer Composer
	Planes   plane.Planes
	Sources  plane.Sources
	// Cache is the one that these three share; may be nil.
	Cache *childcache.Cache
	// Bindings may be nil. Then the controller never deletes an instance because its consumer's binding is gone.
	Bindings Bindings
	// Unbindings stores the deletions of bindings that were seen. If it is nil, a restart forgets them.
	Unbindings Values
	// Kcp may be nil. Then no instance is deleted because its binding or its provider stays absent.
	Kcp Kcp
	// CheckNamespaces makes instances orphans if their namespace is absent on the consumer's plane.
	CheckNamespaces bool
	// Stored reads nested instances; may be nil.
	Stored deletion.Stored
	// Orphans records what is kept. If it is nil, grace periods begin anew with each start.
	Orphans *orphan.Ledger
	// Released lists the data that is released. May be nil.
	Released ReleasedData
	// OrphanGracePeriod is how long orphans without data are kept, and ProviderGracePeriod the same for those of an absent provider.
	OrphanGracePeriod, ProviderGracePeriod time.Duration
	// Leases say which consumers are this replica's; nil if there is no other replica.
	Leases *leases.Leases
	// StorageSince is when the storage was first used. Older children may belong to instances of a
	// storage that was lost. They are only deleted by name.
	StorageSince time.Time
	// UsageChanged is called when the instances of an export, taken together, use other revisions or kinds of children than before, so
	// that other permission claims may be needed. It must return quickly. May be nil.
	UsageChanged func(v1alpha1.ExportKey)
	// InstancesChanged is called when instances of an export have got another revision or state. The rollout should move on after the
	// pause, which gathers the changes of many instances. It must return quickly. May be nil.
	InstancesChanged func(export v1alpha1.ExportKey, pause time.Duration)
	// IsPaused says whether the blueprint of an export is paused. May be nil.
	IsPaused func(v1alpha1.ExportKey) bool
	// Height is registry.Catalog.Height. May be nil: then no kind has instances as children.
	Height func(v1alpha1.ExportKey) int
	// Safeguards may be nil. Then the children of paused instances keep their marks and owners.
	Safeguards safeguards
	// IsLoading says whether the blueprint of an export is stored and not served, so that its instances are not known. May be nil.
	IsLoading func(v1alpha1.ExportKey) bool
	// HasLoaded says whether all stored blueprints have been loaded once. Until then, no container is deleted. May be nil.
	HasLoaded func() bool
	// Uses returns who uses an instance, which goes after its users. May be nil: then nobody does.
	Uses registry.Uses
	// Index says which kinds a workspace has instances of. If it is nil, all kinds are searched.
	Index *protection.Index
	// Owners follows owner references; the controller runs it. May be nil.
	Owners Owners
	// Usages marks what Usages protect; the controller runs it. May be nil.
	Usages usageMarks
	// IsNamespaceEnding says whether the instance's namespace is known to be deleted. May be nil.
	IsNamespaceEnding func(context.Context, v1alpha1.InstanceKey) bool
	// Installation identifies this krop on a host that several krops share. There, only its own children can be orphans.
	Installation string
	// Resync is how often each instance is looked at without an event; DefaultResync if zero.
	Resync time.Duration
	// Workers is how many passes run at once; DefaultWorkers if zero.
	Workers int

	// Tracing makes a span for each pass; nil for none.
	Tracing trace.TracerProvider

	// referencePause is budget.ReadPause.
	referencePause time.Duration
}

func (c InstanceConfig) withDefaults() InstanceConfig {
	if c.Bindings == nil {
		c.Bindings = unknownBindings{}
	}
	if c.Owners == nil {
		c.Owners = noOwners{}
	}
	if c.Safeguards == nil {
		c.Safeguards = noSafeguards{}
	}
	if c.Usages == nil {
		c.Usages = noUsages{}
	}
	if c.Kcp == nil {
		c.Kcp = unknownKcp{}
	}
	if c.Orphans == nil {
		c.Orphans = orphan.NewLedger()
	}
	if c.Released == nil {
		c.Released = noReleasedData{}
	}
	if c.IsPaused == nil {
		c.IsPaused = func(v1alpha1.ExportKey) bool { return false }
	}
	if c.Height == nil {
		c.Height = func(v1alpha1.ExportKey) int { return 0 }
	}
	if c.HasLoaded == nil {
		c.HasLoaded = func() bool { return true }
	}
	if c.IsLoading == nil {
		c.IsLoading = func(v1alpha1.ExportKey) bool { return false }
	}
	if c.Tracing == nil {
		c.Tracing = noop.NewTracerProvider()
	}
	if c.Resync == 0 {
		c.Resync = DefaultResync
	}
	if c.Workers == 0 {
		c.Workers = DefaultWorkers
	}
	c.referencePause = time.Duration(budget.ReadPause.Default) * time.Second
	return c
}
