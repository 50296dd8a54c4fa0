// Package registry has what requests and controllers share about stored objects: the catalog of served exports (Catalog), the
// compiled revisions of blueprints (Programs), access to stored objects (Records) and locks (Locks).
//
// Its subpackages are etcd (keys and caches), kind (schema, validation and stores of one kind), instance and blueprint (the REST
// storage of instances and of blueprints).
package registry

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// Served is one kind that krop serves under an export.
type Served struct {
	// Export that the kind is published as.
	Export v1alpha1.ExportKey
	// Kind has the kind's schema, names, scope, columns and strategies.
	Kind *kind.Kind
	// Storage is the routing table: "databases" and "databases/status".
	Storage map[string]rest.Storage
	// Records are the stored objects of the kind.
	Records *Records
	// Size bounds the body of a request. Nil means the bound of instances.
	Size *budget.Bound
	// Gate can keep new instances out; nil for krop's own kinds.
	Gate *Gate
	// Program composes new instances; nil for krop's own kinds.
	Program *engine.Program
	// Programs compose stored instances; nil for krop's own kinds.
	Programs *Programs
	// Others are more kinds of the same export. Only krop's own export has any.
	Others []*Served
	// TeardownOnly says that the blueprint doesn't compile, and that the storage is only used to delete instances. Requests are
	// answered with 503.
	TeardownOnly bool
}

// Blueprint names the blueprint that is served; empty for krop's own kinds.
func (s *Served) Blueprint() string {
	if s.Program == nil {
		return ""
	}
	return s.Program.Blueprint
}

// All are the kinds of the export.
func (s *Served) All() []*Served { return append([]*Served{s}, s.Others...) }

// Of is the export's kind with this resource name; the main one if there is none.
func (s *Served) Of(resource string) *Served {
	for _, each := range s.Others {
		if each.Kind.GVR().Resource == resource {
			return each
		}
	}
	return s
}

// drainTime is how long storage outlives its replacement: longer than any request except a watch, which its client
// resumes.
const drainTime = 90 * time.Second

// DestroyLater stops the storage's caches once the requests that still use it have ended.
func (s *Served) DestroyLater() { time.AfterFunc(drainTime, s.Records.Destroy) }

// Settings are what a blueprint says that is no part of its revisions.
type Settings struct {
	// Paused says that krop leaves the blueprint and its instances as they are.
	Paused bool
	// Limits are what each consumer may have; nil if there are none.
	Limits *v1alpha1.Limits
	// StepTimeout is how long a step of a rollout may take.
	StepTimeout time.Duration
}

// catalogEntry is an export whose blueprint is stored.
type catalogEntry struct {
	blueprint string  // empty for krop's own export
	storage   *Served // nil while the blueprint is being loaded
	settings  Settings
}

// served is nil if requests can't be answered.
func (e catalogEntry) served() *Served {
	if e.storage == nil || e.storage.TeardownOnly {
		return nil
	}
	return e.storage
}

// Catalog is the set of exports whose blueprints are stored. pkg/registry/blueprint writes it. Safe for concurrent use; a
// *Served stays usable for the request that looked it up.
type Catalog struct {
	// Index says which kinds a workspace has instances of. If it is nil, all kinds are read. Set it before the first use.
	Index *protection.Index

	mutex   sync.RWMutex
	exports map[v1alpha1.ExportKey]catalogEntry
	byName  exportsBy[string]
	byKind  exportsBy[schema.GroupKind]
	listed  atomic.Bool
	synced  atomic.Bool
}

func (c *Catalog) entry(key v1alpha1.ExportKey) (found catalogEntry, known bool) {
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	found, known = c.exports[key]
	return found, known
}

// Lookup returns what is served under the export.
func (c *Catalog) Lookup(key v1alpha1.ExportKey) (*Served, bool) {
	found, _ := c.entry(key)
	served := found.served()
	return served, served != nil
}

// Storage returns the storage of an export's instances, also if it is TeardownOnly; nil if there is none.
func (c *Catalog) Storage(key v1alpha1.ExportKey) *Served {
	found, _ := c.entry(key)
	return found.storage
}

// Loading says whether the export exists and can't be served yet. Requests for it are answered with 503.
func (c *Catalog) Loading(key v1alpha1.ExportKey) bool {
	found, known := c.entry(key)
	return known && found.served() == nil
}

// OwnerOf names the blueprint that the export belongs to: empty for krop's own export.
func (c *Catalog) OwnerOf(key v1alpha1.ExportKey) (blueprint string, known bool) {
	found, known := c.entry(key)
	return found.blueprint, known
}

// Expect records that the export belongs to the blueprint and is yet to be served. If it is known already, it stays as it
// is. Expect returns the blueprint that it belongs to.
func (c *Catalog) Expect(key v1alpha1.ExportKey, blueprint string) (owner string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if found, known := c.exports[key]; known {
		return found.blueprint
	}
	c.set(key, catalogEntry{blueprint: blueprint})
	return blueprint
}

// Set starts serving, or replaces what is served. Watches of a store that is replaced end, and their clients resume them.
func (c *Catalog) Set(served *Served) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if last := c.exports[served.Export].storage; last != nil && last.Records != nil && last.Records != served.Records {
		last.Records.store.EndWatches()
	}
	c.set(served.Export, catalogEntry{served.Blueprint(), served, c.exports[served.Export].settings})
}

// Configure records the settings of the export's blueprint, and returns the earlier ones. An export that is not known has none.
func (c *Catalog) Configure(key v1alpha1.ExportKey, settings Settings) (before Settings) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	entry, known := c.exports[key]
	if before = entry.settings; known {
		entry.settings = settings
		c.set(key, entry)
	}
	return before
}

// Settings are those of the export's blueprint.
func (c *Catalog) Settings(key v1alpha1.ExportKey) Settings {
	found, _ := c.entry(key)
	return found.settings
}

// IsPaused says whether the export's blueprint is paused.
func (c *Catalog) IsPaused(key v1alpha1.ExportKey) bool { return c.Settings(key).Paused }

func (c *Catalog) set(key v1alpha1.ExportKey, to catalogEntry) {
	if c.exports == nil {
		c.exports = map[v1alpha1.ExportKey]catalogEntry{}
		c.byName, c.byKind = exportsBy[string]{}, exportsBy[schema.GroupKind]{}
	}
	c.unindex(key)
	c.exports[key] = to
	c.index(key)
}

// Remove forgets the export.
func (c *Catalog) Remove(key v1alpha1.ExportKey) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.unindex(key)
	delete(c.exports, key)
}

// ExportsIn maps the exports of a workspace to their blueprints.
func (c *Catalog) ExportsIn(cluster logicalcluster.Name) map[v1alpha1.ExportKey]string {
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	exports := map[v1alpha1.ExportKey]string{}
	for key, found := range c.exports {
		if key.Cluster == cluster {
			exports[key] = found.blueprint
		}
	}
	return exports
}

// MarkListed records that all stored blueprints are known, if only as expected.
func (c *Catalog) MarkListed() { c.listed.Store(true) }

// hasAll says whether the storage of every published blueprint is there, or none can be expected any more.
func (c *Catalog) hasAll() bool {
	if c.Synced() || !c.listed.Load() {
		return c.Synced()
	}
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	for _, entry := range c.exports {
		if entry.storage == nil {
			return false
		}
	}
	return true
}

// MarkSynced records that all stored blueprints have been loaded once. Until then an unknown export
// is answered with 503, never with 404.
func (c *Catalog) MarkSynced() { c.synced.Store(true) }

// Synced says whether all stored blueprints have been loaded once.
func (c *Catalog) Synced() bool { return c.synced.Load() }

// Range calls visit for the storage of each export, until it returns false.
func (c *Catalog) Range(visit func(*Served) bool) {
	c.mutex.RLock()
	exports := slices.Collect(maps.Values(c.exports))
	c.mutex.RUnlock()
	for _, each := range exports {
		if each.storage != nil && !visit(each.storage) {
			return
		}
	}
}
