package reservation

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// bookmarkWatch is the shortest watch that gets a bookmark. An API server sends one about two seconds before the end, and
	// otherwise only once a minute.
	bookmarkWatch = 3 * time.Second
	// bookmarkWait is how long such a watch takes to get it.
	bookmarkWait = time.Second
	// maxSilence is when a watch may hang: it has missed a bookmark.
	maxSilence = 2 * time.Minute
	// bookmarkBackoff is how long requests don't wait for a server that has sent no recent bookmark. One that serves consistent
	// lists from etcd may never do so.
	bookmarkBackoff = 5 * time.Minute
	// renewalMargin is how long before its end a watch gets a successor, and renewalPause how long a failed attempt is not repeated.
	// The handover needs two events, and a quiet kind has one bookmark a minute.
	renewalMargin, renewalPause = 5 * time.Minute, 30 * time.Second
	// watchBytes is charged for each index, for the buffer of its watch.
	watchBytes = plane.MaxEventBytes
)

var errEnded = errors.New("the index is no longer kept")

// watchedIndex is an index that watches keep up to date, each of which begins before the last one ends. It ends with a cut: the server may
// have been restored from a backup since, and use the same resource versions for other changes.
type watchedIndex struct {
	*index
	// version is the resource version up to which the index has all changes.
	version atomic.Uint64
	// life lasts until end is called.
	life context.Context
	end  context.CancelFunc
	// heard is when the last event or bookmark has come on the long watch, and used when a request has last asked for the index.
	heard, used atomic.Pointer[time.Time]
	// listsFaster says that the last list took less time than a wait for a bookmark.
	listsFaster atomic.Bool

	// applying orders the events of two watches, and guards charged.
	applying sync.Mutex
	memory   *semaphore.Weighted
	charged  int64

	// catchingUp lets concurrent requests share a bookmark, and guards retryAt.
	catchingUp *semaphore.Weighted
	retryAt    time.Time
}

func newWatchedIndex(by reading, memory *semaphore.Weighted) *watchedIndex {
	w := &watchedIndex{index: newIndex(by), memory: memory, catchingUp: semaphore.NewWeighted(1)}
	w.life, w.end = context.WithCancel(context.Background())
	return w
}

func (w *watchedIndex) hasEnded() bool { return w.life.Err() != nil }

func (w *watchedIndex) isAlive() bool {
	return !w.hasEnded() && time.Since(*w.heard.Load()) < maxSilence
}

// isFresh says whether the index has every change that a list would show if it began now.
func (w *watchedIndex) isFresh(ctx context.Context, from plane.Feed, patience time.Duration) (bool, error) {
	before := w.version.Load()
	version, err := from.Version(ctx)
	if err != nil {
		return false, err
	}
	wanted, err := strconv.ParseUint(version, 10, 64)
	if err != nil || wanted < before { // it is another storage
		w.end()
		return false, nil
	}
	if w.lags(wanted) && !w.listsFaster.Load() {
		waiting, stop := context.WithTimeout(ctx, patience)
		defer stop()
		w.catchUp(waiting, from, wanted)
	}
	return w.version.Load() >= wanted && !w.hasEnded(), nil
}

func (w *watchedIndex) lags(wanted uint64) bool {
	return w.version.Load() < wanted && !w.hasEnded()
}

// catchUp opens a second watch for its bookmark. A list's version counts the writes of all kinds, so a quiet kind's events never reach it.
func (w *watchedIndex) catchUp(ctx context.Context, from plane.Feed, wanted uint64) {
	if w.catchingUp.Acquire(ctx, 1) != nil {
		return
	}
	defer w.catchingUp.Release(1)
	if !w.lags(wanted) || time.Now().Before(w.retryAt) {
		return
	}
	stream, err := from.Watch(ctx, strconv.FormatUint(w.version.Load(), 10), bookmarkWatch)
	if err != nil {
		return
	}
	defer stream.Close()
	defer context.AfterFunc(ctx, stream.Close)()
	for err == nil && w.lags(wanted) {
		err = w.applyNext(stream)
	}
	if w.lags(wanted) && ctx.Err() == nil {
		w.retryAt = time.Now().Add(bookmarkBackoff)
	}
}

// applyNext takes a stream that began at a version that the index has had. So no change is skipped, whichever stream is ahead.
func (w *watchedIndex) applyNext(stream plane.FeedStream) error {
	change, object, err := stream.Next()
	if err != nil {
		return err
	}
	version, err := strconv.ParseUint(object.GetResourceVersion(), 10, 64)
	if err != nil {
		return err
	}
	w.applying.Lock()
	defer w.applying.Unlock()
	if w.hasEnded() {
		return errEnded
	}
	if version <= w.version.Load() {
		return nil
	}
	switch change {
	case watch.Added, watch.Modified:
		w.put(object)
	case watch.Deleted:
		w.replace(object, nil)
	}
	w.version.Store(version)
	if !w.charge() {
		w.end()
	}
	return nil
}

// charge says whether there is memory for the index at its largest size, since maps don't shrink.
func (w *watchedIndex) charge() bool {
	growth := max(0, watchBytes+w.size()-w.charged)
	if !w.memory.TryAcquire(growth) {
		return false
	}
	w.charged += growth
	return true
}

// run applies events until the index ends, and then releases the memory.
func (w *watchedIndex) run(from plane.Feed, stream plane.FeedStream) {
	for stream != nil {
		stream = w.follow(from, stream)
	}
	w.release()
}

// follow applies the events of one watch, and returns its successor; nil if there is none. The watch must be heard once more after that
// was opened, which shows that both are on the same storage.
func (w *watchedIndex) follow(from plane.Feed, stream plane.FeedStream) (next plane.FeedStream) {
	defer stream.Close()
	defer context.AfterFunc(w.life, stream.Close)()
	renewAt := time.Now().Add(indexLifetime - renewalMargin)
	for w.applyNext(stream) == nil {
		w.heard.Store(new(time.Now()))
		if next != nil {
			return next
		}
		if time.Now().After(renewAt) && time.Since(*w.used.Load()) < indexLifetime {
			next = w.watchAgain(from)
			renewAt = time.Now().Add(renewalPause)
		}
	}
	if next != nil {
		next.Close()
	}
	return nil
}

// watchAgain returns nil if it fails.
func (w *watchedIndex) watchAgain(from plane.Feed) plane.FeedStream {
	stream, err := from.Watch(w.life, strconv.FormatUint(w.version.Load(), 10), indexLifetime)
	if err != nil {
		return nil
	}
	return stream
}

// release ends the index, and gives back its memory.
func (w *watchedIndex) release() {
	w.end()
	w.applying.Lock()
	defer w.applying.Unlock()
	w.memory.Release(w.charged)
}
