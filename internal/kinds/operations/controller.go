// Package operations serves the kind Operation, and runs its pipelines.
//
// Each Operation has a follower, on the replica that owns its workspace. The follower turns triggers into OperationRuns, whose names are
// hashes of the trigger, so that only one can be created for it. It starts a goroutine for each run that may go on, and for each one that
// is to leave the history. These store every step in the run, and can be stopped at any time: the next one continues from there.
package operations

import (
	"context"
	"fmt"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/clock"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/sharedhost"
	"go.opendefense.cloud/krop/pkg/storage/consumerpaths"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const kindName = "Operation"

// Functions knows the Functions of providers. *functions.Controller is one.
type Functions interface {
	functionclient.Connections
	// Exists is false for a Function that is being deleted.
	Exists(ctx context.Context, key v1alpha1.FunctionKey) (bool, error)
}

// Config is what a Controller is made from.
type Config struct {
	*kinds.Runtime
	// Export is krop's own. Operations and Runs are the stores of the two kinds.
	Export           v1alpha1.ExportKey
	Operations, Runs *kind.Store
	// StoredFunctions and StoredHosts say whether those are ready.
	StoredFunctions, StoredHosts *registry.Records
	// Storage is the backend of all stores.
	Storage *etcd.Backend
	// Changes has the last change of each instance and watched object that has started a run, and the backlogs.
	Changes *etcd.Values

	Catalog *registry.Catalog
	Planes  *plane.Set
	// SharedHost says which namespaces are open to a provider. If it is nil, all are.
	SharedHost *sharedhost.Gate
	Claims     registry.AcceptedClaims
	Functions  Functions
	// Paths names the workspaces of instances; may be nil.
	Paths *consumerpaths.Directory
	// Clock tells the time for schedules.
	Clock clock.PassiveClock
}

// Controller runs all Operations. Safe for concurrent use.
type Controller struct {
	Config
	operations *kinds.Objects[v1alpha1.Operation]
	runs       runStore
	// runner is not that of instances, whose requests would have to wait for its slots.
	runner   *functionclient.Runner
	calls    concurrent.Slots[logicalcluster.Name]
	resolved *cache.LRUExpireCache
}

// New makes a controller. It does nothing before Run.
func New(config Config) *Controller {
	registerMetrics()
	return &Controller{
		Config: config, operations: kinds.NewObjects[v1alpha1.Operation](config.Runtime, config.Operations, v1alpha1.ReasonPending),
		runs:     runStore{store: config.Runs, records: registry.NewRecords(config.Export, config.Runs, &registry.Locks{})},
		runner:   &functionclient.Runner{Functions: config.Functions, Limits: config.Limits},
		resolved: cache.NewLRUExpireCache(maxKinds),
	}
}

// Run follows all stored Operations until ctx ends, and returns ctx's error when their runs have stopped.
func (c *Controller) Run(ctx context.Context) error {
	followers := kinds.NewController(c.Runtime, kinds.Options{Kind: kindName, Timeout: passTimeout}, func(loop *kinds.Loop) *follower {
		return &follower{Controller: c, loop: loop}
	})
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { _ = informer.Reflect(ctx, c.runs.records.ListerWatcher(), runEvents{followers}) }) // it only ends with ctx
	return followers.Run(ctx, c.operations.Records.ListerWatcher())
}

func keyOf(object *unstructured.Unstructured) v1alpha1.InstanceKey {
	return registry.KeyOf(v1alpha1.ExportKey{}, object)
}

// served returns what is served for the blueprint of an Operation; nil if it has none.
func (c *Controller) served(op *v1alpha1.Operation) (*registry.Served, error) {
	if op.Spec.For == nil {
		return nil, nil
	}
	for export, blueprint := range c.Catalog.ExportsIn(logicalcluster.From(op)) {
		if blueprint != op.Spec.For.Blueprint {
			continue
		}
		if served, found := c.Catalog.Lookup(export); found {
			return served, nil
		}
		return nil, fmt.Errorf("the blueprint %q is not served now", blueprint)
	}
	return nil, &noBlueprintError{op.Spec.For.Blueprint}
}

// runnable is served for a blueprint whose instances may be changed now.
func (c *Controller) runnable(op *v1alpha1.Operation) (*registry.Served, error) {
	served, err := c.served(op)
	if served != nil && c.Catalog.IsPaused(served.Export) {
		return nil, fmt.Errorf("the blueprint %q is paused", served.Blueprint())
	}
	return served, err
}

type noBlueprintError struct{ name string }

func (e *noBlueprintError) Error() string {
	return fmt.Sprintf("this workspace has no blueprint %q", e.name)
}

// recovering is for all that runs outside of a pass.
func recovering(ctx context.Context, do func() error) error {
	return kinds.Recovering(ctx, kindName, do)
}
