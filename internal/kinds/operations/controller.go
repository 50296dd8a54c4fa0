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
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/clock"

	"go.opendefense.cloud/krop/internal/clients/function"
	"go.opendefense.cloud/krop/internal/concurrent/informer"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/kinds/follow"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// Functions knows the Functions of providers. *functionkind.Controller is one.
type Functions interface {
	function.Connections
	// Exists is false for a Function that is being deleted.
	Exists(ctx context.Context, key v1alpha1.FunctionKey) (bool, error)
}

// Config is what a Controller is made from.
type Config struct {
	// Export is krop's own. Operations and Runs are the stores of the two kinds.
	Export           v1alpha1.ExportKey
	Operations, Runs *kind.Store
	// StoredFunctions say whether a Function is ready.
	StoredFunctions *registry.Records
	// Storage is the backend of all stores.
	Storage *etcd.Backend
	// Changes has the last change of each instance and watched object that has started a run.
	Changes *etcd.Values

	Catalog   *registry.Catalog
	Planes    *plane.Set
	Claims    registry.AcceptedClaims
	Functions Functions
	Providers deletion.Providers
	// Owns says whether this replica runs the Operations of a workspace.
	Owns   func(logicalcluster.Name) bool
	Events *events.Recorder
	Limits budget.Limits
	// GracePeriod is how long krop keeps the Operations of a provider whose workspace it has lost.
	GracePeriod time.Duration
	// Clock tells the time for schedules.
	Clock clock.PassiveClock
}

// Controller runs all Operations. Safe for concurrent use.
type Controller struct {
	Config
	operations *registry.Records
	runs       runStore
	// runner is not that of instances, whose requests would have to wait for its slots.
	runner *function.Runner
	kinds  *cache.LRUExpireCache

	mutex sync.Mutex
	calls map[logicalcluster.Name]*providerCalls
}

// New makes a controller. It does nothing before Run.
func New(config Config) *Controller {
	registerMetrics()
	locks := &registry.Locks{}
	return &Controller{
		Config: config, operations: registry.NewRecords(config.Export, config.Operations, locks),
		runs:   runStore{store: config.Runs, records: registry.NewRecords(config.Export, config.Runs, locks)},
		runner: &function.Runner{Functions: config.Functions, Limits: config.Limits},
		kinds:  cache.NewLRUExpireCache(maxKinds), calls: map[logicalcluster.Name]*providerCalls{},
	}
}

// Run follows all stored Operations until ctx ends, and returns ctx's error when their runs have stopped.
func (c *Controller) Run(ctx context.Context) error {
	followers := follow.NewSet(keyOf, func(key v1alpha1.InstanceKey, loop *follow.Loop) *follower {
		return &follower{Controller: c, key: key, loop: loop}
	})
	followers.Open(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		_ = informer.Reflect(ctx, c.runs.records.ListerWatcher(), deletedRuns(func(op v1alpha1.InstanceKey) { // it only ends with ctx
			if f, isFollowed := followers.Get(op); isFollowed {
				f.mustReload.Store(true)
				f.loop.Wake()
			}
		}))
	})
	return followers.Run(ctx, c.operations.ListerWatcher())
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

// providerCalls are forgotten when no pipeline has or wants a slot.
type providerCalls struct {
	slots slots
	users int
}

// inTurn runs a pipeline when one of the provider's slots is free. The runner would give up on it while slow calls have them all.
func (c *Controller) inTurn(ctx context.Context, provider logicalcluster.Name, call func() error) error {
	c.mutex.Lock()
	if c.calls[provider] == nil {
		c.calls[provider] = &providerCalls{slots: make(slots, c.Limits.Of(budget.FunctionCalls))}
	}
	own := c.calls[provider]
	own.users++
	c.mutex.Unlock()
	defer func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		if own.users--; own.users == 0 {
			delete(c.calls, provider)
		}
	}()
	return own.slots.with(ctx, call)
}

// slots bound how many goroutines do something. They are served in the order of their arrival.
type slots chan struct{}

func (s slots) with(ctx context.Context, do func() error) error {
	select {
	case s <- struct{}{}:
		defer func() { <-s }()
		return do()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sleep returns ctx's error if that ends first.
func sleep(ctx context.Context, pause time.Duration) error {
	if pause > 0 {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// withStatus returns a copy of an object with another status.
func withStatus[T any](object *unstructured.Unstructured, status *T) (_ *unstructured.Unstructured, err error) {
	next := object.DeepCopy()
	next.Object["status"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(status)
	return next, err
}
