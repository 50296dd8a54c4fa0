// Package released keeps the kind ReleasedChild, which tells providers whose data krop has released.
//
// The records are only for people. The core writes them through gc.ReleasedData and can't read them, and this package only reads planes.
// So neither a record nor its absence decides what is deleted.
package released

import (
	"context"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/consumerpaths"
)

const (
	kindName = "ReleasedChild"
	// passTimeout leaves a slow plane the time to answer.
	passTimeout = time.Minute
)

// Config is what a Controller is made from.
type Config struct {
	*kinds.Runtime
	Planes plane.Planes
	// Paths may be nil.
	Paths *consumerpaths.Directory
}

// Controller writes the records, and removes those whose objects are gone or taken back. Safe for concurrent use, also by several replicas.
type Controller struct {
	Config
	store    *kind.Store
	records  *kinds.Objects[v1alpha1.ReleasedChild]
	checkers *kinds.Controller[*checker]
	reads    concurrent.Slots[logicalcluster.Name]

	mutex sync.Mutex
	// owners has the owner of each record by its name, and counts the number of records of each.
	owners map[string]owner
	counts map[owner]int
}

// owner is a consumer of a provider.
type owner struct{ provider, consumer logicalcluster.Name }

func ownerOf(spec v1alpha1.ReleasedChildSpec) owner {
	return owner{provider: logicalcluster.Name(spec.Export.Cluster), consumer: logicalcluster.Name(spec.Instance.Cluster)}
}

// New makes a controller. Open must be called before anything is recorded.
func New(config Config) *Controller {
	c := &Controller{Config: config, owners: map[string]owner{}, counts: map[owner]int{}}
	c.checkers = kinds.NewController(config.Runtime, kinds.Options{Kind: kindName, Timeout: passTimeout}, func(loop *kinds.Loop) *checker {
		return &checker{Controller: c, loop: loop}
	})
	return c
}

// Open gives the controller its store, and returns what serves it. home is krop's own workspace.
func (c *Controller) Open(store *kind.Store, home logicalcluster.Name) *REST {
	c.store = store
	c.records = kinds.NewObjects[v1alpha1.ReleasedChild](c.Runtime, store)
	return newREST(store, home, c.providerOf)
}

// Run checks all records until ctx ends, and returns ctx's error.
func (c *Controller) Run(ctx context.Context) error {
	return c.checkers.Run(ctx, c.records.Records.ListerWatcher())
}

// ChildAdded implements gc.ReleasedData.
func (c *Controller) ChildAdded(export v1alpha1.ExportKey, child types.UID) {
	if found, has := c.checkers.Get(keyOf(export, child)); has {
		found.loop.Wake()
	}
}

// keyOf names the record as an Orphan of the child would be named, which is unique among all providers.
func keyOf(export v1alpha1.ExportKey, child types.UID) kinds.Key {
	return kinds.Key{Cluster: export.Cluster, Name: deletion.OrphanName(export, child)}
}

// index replaces an earlier owner: another consumer may have adopted the object, and released it again.
func (c *Controller) index(name string, of owner) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.unindexLocked(name)
	c.owners[name] = of
	c.counts[of]++
}

func (c *Controller) unindex(name string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.unindexLocked(name)
}

func (c *Controller) unindexLocked(name string) {
	of, isKnown := c.owners[name]
	if !isKnown {
		return
	}
	delete(c.owners, name)
	c.counts[of]--
	if c.counts[of] == 0 {
		delete(c.counts, of)
	}
}

func (c *Controller) count(of owner) int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.counts[of]
}

func (c *Controller) providerOf(name string) (logicalcluster.Name, bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	of, isKnown := c.owners[name]
	return of.provider, isKnown
}
