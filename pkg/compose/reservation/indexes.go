package reservation

import (
	"context"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// minWatched is the size from which a kind keeps its index. Up to one page, a list takes fewer requests than the proof of an index.
	minWatched = pageSize + 1
	// maxIndexBytes bounds all indexes that are kept, to about 100,000 host names. Kinds that don't fit are listed.
	maxIndexBytes = 64 << 20
	// indexLifetime is that of a watch. An index gets another one if a request has asked for it within that time.
	indexLifetime = 30 * time.Minute
	// listTimeout ends a list that has outlived its request. Recent records cover an index that is so far behind.
	listTimeout = grace
)

// hostIndexes is shared by all requests, since its bound is on the memory of the process.
var hostIndexes = newIndexes(maxIndexBytes)

// indexes keeps the indexes of large kinds between requests. Safe for concurrent use.
type indexes struct {
	memory  *semaphore.Weighted
	watched sync.Map // watchKey -> *watchedIndex
	lists   *sharedLists
}

type watchKey struct {
	plane.FeedID
	reading
}

// demand is what a request asks of an index.
type demand struct {
	by reading
	// trusts allows an index that lags as far as its watch does.
	trusts bool
	// patience is how long the request waits for the proof of an index, before it lists.
	patience time.Duration
}

func newIndexes(bytes int64) *indexes {
	return &indexes{memory: semaphore.NewWeighted(bytes), lists: newSharedLists()}
}

// read returns the index of a kind. isProven says that it has all changes from before the call, and is only false for a demand that trusts.
func (s *indexes) read(ctx context.Context, from plane.Feed, want demand) (_ *index, isProven bool, _ error) {
	key := watchKey{from.ID(), want.by}
	// A list that is under way lacks the latest changes. But it may leave an index behind.
	earlier := s.lists.running(key)
	if s.get(key) == nil {
		if err := s.lists.await(ctx, key, earlier); err != nil {
			return nil, false, err
		}
	}
	if kept := s.get(key); kept != nil {
		kept.used.Store(new(time.Now()))
		if want.trusts && kept.isAlive() {
			return kept.index, false, nil
		}
		if isFresh, err := kept.isFresh(ctx, from, want.patience); isFresh || err != nil {
			return kept.index, isFresh, err
		}
	}
	listed, err := s.lists.after(ctx, key, earlier, func() (*index, error) { return s.list(ctx, from, key) })
	return listed, err == nil, err
}

// list reads a kind, and keeps the index of a large one. It only outlives the request while that index can be kept, so the bound on
// memory covers all lists that nobody waits for.
func (s *indexes) list(request context.Context, from plane.Feed, key watchKey) (*index, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(request), listTimeout)
	defer cancel()
	next, objects, began := newWatchedIndex(key.reading, s.memory), 0, time.Now()
	canKeep := s.get(key) == nil
	version, err := from.List(ctx, func(object *unstructured.Unstructured) {
		objects++
		next.put(object)
		if objects == minWatched {
			s.lists.short.Remove(key)
		}
		if objects >= minWatched && canKeep {
			canKeep = next.charge()
		}
		if !canKeep && request.Err() != nil {
			cancel()
		}
	})
	if objects < minWatched {
		s.lists.short.Add(key, true, shortMemory)
	}
	isKept := err == nil && canKeep && objects >= minWatched && s.keep(ctx, from, next, version)
	if !isKept {
		next.release()
	}
	if kept := s.get(key); kept != nil && err == nil {
		kept.listsFaster.Store(time.Since(began) < bookmarkWait)
	}
	return next.index, err
}

// get is nil unless a watch keeps the index.
func (s *indexes) get(key watchKey) *watchedIndex {
	value, _ := s.watched.Load(key)
	if kept, _ := value.(*watchedIndex); kept != nil && !kept.hasEnded() {
		return kept
	}
	return nil
}

// keep starts the watch of an index. It can't without ordered versions or the right to watch, and the next request lists again.
func (s *indexes) keep(ctx context.Context, from plane.Feed, listed *watchedIndex, version string) bool {
	number, err := strconv.ParseUint(version, 10, 64)
	if err != nil || number == 0 {
		return false
	}
	stream, err := from.Watch(ctx, version, indexLifetime)
	if err != nil {
		return false
	}
	listed.version.Store(number)
	listed.heard.Store(new(time.Now()))
	listed.used.Store(new(time.Now()))
	key := watchKey{from.ID(), listed.reading}
	value, _ := s.watched.Swap(key, listed)
	if replaced, exists := value.(*watchedIndex); exists {
		replaced.end()
	}
	go func() {
		listed.run(from, stream)
		s.watched.CompareAndDelete(key, listed)
	}()
	return true
}
