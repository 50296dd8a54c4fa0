package childcache

import (
	"context"
	"encoding/json"
	"maps"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

// eventPatience is how long a watch may be silent although a list has shown a change.
const eventPatience = 5 * time.Second

// audit lists beside a running watch, to find events that were lost. A new list instead of the watch would stop all events meanwhile,
// which takes many seconds for a large kind.
type audit struct {
	feed *feed
	// differing has the version of each object from before the list. Those that the list confirms go, and new objects come.
	differing map[Name]uint64
	// told are the objects that have had an event since. The cache's mutex guards it.
	told sets.Set[Name]
}

// beginAudit needs the cache's mutex.
func (f *feed) beginAudit() {
	f.audit = &audit{feed: f, differing: make(map[Name]uint64, len(f.entries)), told: sets.New[Name]()}
	for name, e := range f.entries {
		if e.version != 0 {
			f.audit.differing[name] = e.version
		}
	}
	go f.audit.run(f.open)
}

// run closes the feed unless it is proven complete. Its reflector then lists, and tells its subscribers what they have missed.
func (a *audit) run(ctx context.Context) {
	f := a.feed
	listed, err := a.list(ctx)
	if err != nil || !a.awaitEvents(ctx, listed) {
		f.close()
	}
	f.cache.mutex.Lock()
	defer f.cache.mutex.Unlock()
	f.audit, f.listedAt = nil, time.Now()
}

// list returns the version of the list.
func (a *audit) list(ctx context.Context) (uint64, error) {
	for options := (metav1.ListOptions{}); ; {
		page, err := a.feed.source.page(ctx, options, a.compare)
		if err != nil {
			return 0, err
		}
		if page.Continue == "" {
			return versionOf(page.ResourceVersion), nil
		}
		options.Continue = page.Continue
	}
}

func (a *audit) compare(item *metav1.PartialObjectMetadata, _ json.RawMessage) {
	name, version := a.feed.nameOf(item), versionOf(item.ResourceVersion)
	if a.differing[name] == version {
		delete(a.differing, name)
	} else {
		a.differing[name] = version
	}
}

// awaitEvents says whether the watch tells of all differences. It may be behind the list, for as long as it moves.
func (a *audit) awaitEvents(ctx context.Context, listed uint64) bool {
	for before := uint64(0); ; {
		position := a.dropTold()
		if len(a.differing) == 0 {
			return true
		}
		if position == before || position >= listed || concurrent.Sleep(ctx, eventPatience) != nil {
			return false
		}
		before = position
	}
}

func (a *audit) dropTold() (position uint64) {
	a.feed.cache.mutex.Lock()
	defer a.feed.cache.mutex.Unlock()
	maps.DeleteFunc(a.differing, func(name Name, _ uint64) bool { return a.told.Has(name) })
	return a.feed.position
}
