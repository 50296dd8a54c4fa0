package footprint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/storage/value"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/follow"
)

const (
	// defaultShare gives a workspace a sixth of the memory. Objects were seen to take almost four times their size during a start.
	defaultShare = 6
	// allowanceBytes is how much an object may grow without room in the budget, by writes that add no content. A pause by a new field
	// manager takes about 2 KiB. Without a bound, finalizers and managedFields could hold any amount.
	allowanceBytes = 16 << 10
	// policyRevisionBytes of that are used by each edit of a blueprint's data policy, which bounds the number of such revisions.
	policyRevisionBytes = 2 << 10
	// loadTimeout is how long a write waits for the first count after a start. The client then tries again.
	loadTimeout, loadInterval = 5 * time.Second, 5 * time.Millisecond

	advice = "Delete or shrink some, or ask krop's administrator to raise --max-memory-per-workspace or --max-memory-of-workspace"
)

var (
	errLoading     = errors.New("krop is still measuring the stored objects. Try again later")
	errMemoryShort = errors.New(budget.Prefix + "krop is close to its memory limit, and stores nothing more. Try again later, or tell krop's administrator")
	errFull        = errors.New(budget.Prefix + "the memory for the workspace's objects in krop would exceed the limit")
)

// Config configures a Budget.
type Config struct {
	Backend *etcd.Backend
	// Encryption is that of the backend.
	Encryption value.ResourceTransformers
	// PerWorkspace is the budget in bytes; 0 for a share of the memory limit.
	PerWorkspace int64
	// OfWorkspace has the budgets that differ, by the ids of their workspaces.
	OfWorkspace map[string]int64
	// Programs returns those of a workspace. May be nil.
	Programs func(provider logicalcluster.Name) Programs
}

// Budget decides whether there is room for a write. Safe for concurrent use.
//
// A replica counts its own writes in progress, but not those of others. Writes that several replicas store at the same moment can
// exceed the budget by their size.
type Budget struct {
	config   Config
	heap     heap
	follower *follow.Follower
	ledger   ledger
	loaded   atomic.Bool
}

// New makes a budget, which admits growth once it runs. Go's memory limit has to be set by now.
func New(config Config) *Budget { return newBudget(config, &processHeap{}) }

func newBudget(config Config, of heap) *Budget {
	registerMetrics()
	config.PerWorkspace = cmp.Or(config.PerWorkspace, of.limit()/defaultShare)
	b := &Budget{config: config, heap: of, ledger: ledger{reserved: map[*grant]struct{}{}}}
	b.ledger.replace(nil, 0)
	if config.Backend != nil {
		b.follower = follow.New(config.Backend.Client().Client, config.Backend.Prefix())
	}
	return b
}

// Run follows what is stored, and reports it, until ctx ends.
func (b *Budget) Run(ctx context.Context) {
	var reporting sync.WaitGroup
	defer reporting.Wait()
	reporting.Go(func() {
		b.awaitLoaded(ctx) // the heap is reported in any case
		wait.UntilWithContext(ctx, b.report, reportPeriod)
	})
	b.follower.Run(ctx, follow.Reader{Load: b.load, Observe: b.observe})
}

// awaitLoaded says whether the first count has ended within loadTimeout.
func (b *Budget) awaitLoaded(ctx context.Context) bool {
	isLoaded := func(context.Context) (bool, error) { return b.loaded.Load(), nil }
	return wait.PollUntilContextTimeout(ctx, loadInterval, loadTimeout, true, isLoaded) == nil
}

func (b *Budget) limitOf(workspace logicalcluster.Name) int64 {
	return cmp.Or(b.config.OfWorkspace[workspace.String()], b.config.PerWorkspace)
}

// programsOf is what a workspace takes beside its entries in the ledger.
func (b *Budget) programsOf(workspace logicalcluster.Name) Programs {
	if b.config.Programs == nil {
		return Programs{}
	}
	return b.config.Programs(workspace)
}

func (b *Budget) usedBy(workspace logicalcluster.Name) int64 {
	return b.ledger.sumOf(workspace) + b.programsOf(workspace).bytes()
}

// reserveIfAmple is the usual case: a tenth of the budget stays free, so the last few events don't matter.
func (b *Budget) reserveIfAmple(g *grant) bool {
	return b.loaded.Load() && !isShort(b.heap) && b.ledger.reserve(g, b.limitOf(g.payer)/10*9-b.programsOf(g.payer).bytes())
}

// reserve fails with errLoading, errFull or errMemoryShort. The caller settles the grant in any case.
func (b *Budget) reserve(ctx context.Context, g *grant) error {
	if !b.awaitLoaded(ctx) {
		return errLoading
	}
	b.follower.CatchUp(ctx)
	if !b.ledger.reserve(g, b.limitOf(g.payer)-b.programsOf(g.payer).bytes()) {
		return errFull
	}
	if isShort(b.heap) {
		b.heap.refresh()
		return errMemoryShort
	}
	return nil
}

func readable(bytes int64) string {
	if bytes < 1<<20 {
		return fmt.Sprintf("%.1f KiB", float64(bytes)/(1<<10))
	}
	return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20))
}
