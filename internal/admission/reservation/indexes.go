package reservation

import (
	"context"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/clients/feed"
)

const (
	// minWatched is the size from which a kind keeps its index. Up to one page, a list takes fewer requests than the proof of an index.
	minWatched = pageSize + 1
	// maxIndexBytes bounds all indexes that are kept, to about 50,000 names. Kinds that don't fit are listed.
	maxIndexBytes = 64 << 20
	// indexLifetime ends the watch of a kind that nobody asks for any more. Any other kind costs one list in that time.
	indexLifetime = 30 * time.Minute
)

// hostIndexes is shared by all requests, since its bound is on the memory of the process.
var hostIndexes = &indexes{memory: semaphore.NewWeighted(maxIndexBytes)}

// indexes keeps the indexes of large kinds between requests. Safe for concurrent use.
type indexes struct {
	memory  *semaphore.Weighted
	watched sync.Map // watchKey -> *watchedIndex
}

type watchKey struct {
	feed.ID
	reading
}

// unproven returns the index that a watch keeps, unless that has been silent for too long. It makes no request.
func (s *indexes) unproven(from feed.Feed, by reading) *index {
	if kept := s.get(watchKey{from.ID(), by}); kept != nil && kept.isAlive() {
		return kept.index
	}
	return nil
}

// read returns an index with all changes from before the call. It lists unless that is proven of one that it has kept. It waits
// for that proof no longer than patience.
func (s *indexes) read(ctx context.Context, from feed.Feed, by reading, patience time.Duration) (*index, error) {
	key := watchKey{from.ID(), by}
	if kept := s.get(key); kept != nil {
		isFresh, err := kept.isFresh(ctx, from, patience)
		if err != nil {
			return nil, err
		}
		if isFresh {
			return kept.index, nil
		}
	}
	listed, objects, began := newIndex(by), 0, time.Now()
	version, err := from.List(ctx, func(object *unstructured.Unstructured) {
		objects++
		listed.put(object)
	})
	if err != nil {
		return nil, err
	}
	if objects >= minWatched && s.get(key) == nil {
		s.keep(ctx, from, listed, version)
	}
	if kept := s.get(key); kept != nil {
		kept.listsFaster.Store(time.Since(began) < bookmarkWait)
	}
	return listed, nil
}

func (s *indexes) get(key watchKey) *watchedIndex {
	value, _ := s.watched.Load(key)
	kept, _ := value.(*watchedIndex)
	return kept
}

// keep starts the watch of an index. Without memory, ordered versions or the right to watch, the next request lists again.
func (s *indexes) keep(ctx context.Context, from feed.Feed, listed *index, version string) {
	kept := &watchedIndex{index: listed, memory: s.memory, catchingUp: semaphore.NewWeighted(1)}
	number, err := strconv.ParseUint(version, 10, 64)
	if err != nil || number == 0 || !kept.charge() {
		return
	}
	kept.version.Store(number)
	kept.heard.Store(new(time.Now()))
	kept.stream, err = from.Watch(ctx, version, indexLifetime)
	if err != nil {
		s.memory.Release(kept.charged)
		return
	}
	key := watchKey{from.ID(), listed.reading}
	if _, exists := s.watched.LoadOrStore(key, kept); exists {
		kept.end() // another request was faster
	}
	go func() {
		kept.run()
		s.watched.CompareAndDelete(key, kept)
	}()
}
