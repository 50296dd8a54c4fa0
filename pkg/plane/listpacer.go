package plane

import (
	"context"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	// listsPerShard is how many watches list at once on a shard.
	listsPerShard = 8
	// slowList is when a list no longer delays the next one.
	slowList = time.Second
)

// listPacer keeps the watches of all exports from listing at once when krop or a shard has started. Providers take turns.
// Safe for concurrent use.
type listPacer struct {
	mutex  sync.Mutex
	shards map[string]*budget.FairSemaphore
}

func newListPacer() *listPacer {
	return &listPacer{shards: map[string]*budget.FairSemaphore{}}
}

// paced returns a source whose lists wait for their turn. url is that of an export's virtual workspace.
func (p *listPacer) paced(url string, provider logicalcluster.Name, source *cache.ListWatch) *cache.ListWatch {
	slots, paced := p.slotsOf(url), *source
	paced.ListWithContextFunc = func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		release, err := slots.Acquire(ctx, provider.String())
		if err != nil {
			return nil, err
		}
		slot, cancel := context.WithTimeout(ctx, slowList)
		defer cancel()
		context.AfterFunc(slot, release)
		return source.ListWithContext(ctx, options)
	}
	return &paced
}

func (p *listPacer) slotsOf(url string) *budget.FairSemaphore {
	shard, _, _ := strings.Cut(url, "/services/")
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.shards[shard] == nil {
		p.shards[shard] = budget.NewFairSemaphore(listsPerShard, listsPerShard, math.MaxInt)
	}
	return p.shards[shard]
}
