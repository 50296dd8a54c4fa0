package reservation

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/plane"
)

func ingressOf(name, host string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": map[string]any{"name": name, "namespace": "default"},
		"spec": map[string]any{"rules": []any{map[string]any{"host": host}}},
	}}
}

func hostName(host string) External { return reading{}.externalsOf(ingressOf("", host))[0] }

// laggingHost is a feed whose long watch only delivers what a test sends.
type laggingHost struct {
	t       *testing.T
	indexes *indexes
	// writes have their positions as versions. Those of other kinds are nil.
	writes                    []*unstructured.Unstructured
	long                      scriptedStream
	allLong                   []scriptedStream
	lacksBookmarks            bool
	watchError, versionsError error
	patience, listing         time.Duration
	lists, watches            atomic.Int32
}

type scriptedStream struct {
	ctx    context.Context
	cancel context.CancelFunc
	events chan watch.Event
}

func (s scriptedStream) Close() { s.cancel() }

func (s scriptedStream) Next() (watch.EventType, *unstructured.Unstructured, error) {
	select {
	case event := <-s.events:
		return event.Type, event.Object.(*unstructured.Unstructured), nil
	case <-s.ctx.Done():
		return "", nil, s.ctx.Err()
	}
}

func newLaggingHost(t *testing.T) *laggingHost {
	h := &laggingHost{t: t, patience: proofPatience, indexes: newIndexes(2 * watchBytes)}
	for i := range minWatched {
		h.write(strconv.Itoa(i), "other")
	}
	return h
}

func (h *laggingHost) write(name, host string) watch.Event {
	object := ingressOf(name, host)
	h.writes = append(h.writes, object)
	object.SetResourceVersion(strconv.Itoa(len(h.writes)))
	return watch.Event{Type: watch.Modified, Object: object}
}

func (h *laggingHost) ID() plane.FeedID { return plane.FeedID{} }

func (h *laggingHost) Version(context.Context) (string, error) {
	return strconv.Itoa(len(h.writes)), h.versionsError
}

// List shows what was written when it began. Its objects come in the middle of its time.
func (h *laggingHost) List(ctx context.Context, visit func(*unstructured.Unstructured)) (string, error) {
	h.lists.Add(1)
	writes := h.writes
	time.Sleep(h.listing / 2)
	for _, object := range writes {
		if object != nil {
			visit(object)
		}
	}
	time.Sleep(h.listing / 2)
	return strconv.Itoa(len(writes)), cmp.Or(ctx.Err(), h.versionsError)
}

func (h *laggingHost) Watch(_ context.Context, after string, lifetime time.Duration) (plane.FeedStream, error) {
	h.watches.Add(1)
	if h.watchError != nil {
		return nil, h.watchError
	}
	stream := scriptedStream{events: make(chan watch.Event, len(h.writes))}
	stream.ctx, stream.cancel = context.WithTimeout(h.t.Context(), lifetime)
	if lifetime == indexLifetime {
		h.long = stream
		h.allLong = append(h.allLong, stream)
		return stream, nil
	}
	seen, _ := strconv.Atoi(after)
	for _, object := range h.writes[seen:] {
		if object != nil {
			stream.events <- watch.Event{Type: watch.Modified, Object: object}
		}
	}
	if !h.lacksBookmarks {
		bookmark := &unstructured.Unstructured{}
		bookmark.SetResourceVersion(strconv.Itoa(len(h.writes)))
		stream.events <- watch.Event{Type: watch.Bookmark, Object: bookmark}
	}
	return stream, nil
}

func (h *laggingHost) expect(holders int) {
	h.t.Helper()
	read, _, err := h.indexes.read(h.t.Context(), h, demand{patience: h.patience})
	if err != nil {
		h.t.Error(err)
	} else if got := len(read.overlapping(hostName("shop"))); got != holders {
		h.t.Errorf("got %d holders, want %d", got, holders)
	}
}

// order reads as a request for a free name does.
func (h *laggingHost) order(ctx context.Context) (isProven bool) {
	h.t.Helper()
	_, isProven, err := h.indexes.read(ctx, h, demand{trusts: true, patience: h.patience})
	if err != nil {
		h.t.Error(err)
	}
	return isProven
}

func (h *laggingHost) expectLists(want int32) {
	h.t.Helper()
	if got := h.lists.Load(); got != want {
		h.t.Errorf("got %d lists, want %d", got, want)
	}
}

// newSlowHost takes longer for a list than for a bookmark. It needs a fake clock.
func newSlowHost(t *testing.T) *laggingHost {
	h := newLaggingHost(t)
	h.listing = 2 * bookmarkWait
	return h
}

func TestAProofListsIfThatIsQuickerThanABookmark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newLaggingHost(t)
		h.expect(0)
		h.write("0", "shop")
		h.listing = 2 * bookmarkWait
		h.expect(1)
		if h.lists.Load() != 2 || h.watches.Load() != 1 {
			t.Errorf("after a quick list: %d lists and %d watches", h.lists.Load(), h.watches.Load())
		}
		h.write("1", "shop")
		h.expect(2)
		if h.lists.Load() != 2 || h.watches.Load() != 2 {
			t.Errorf("after a slow list: %d lists and %d watches", h.lists.Load(), h.watches.Load())
		}
	})
}

func TestOnlyAWatchThatIsHeardIsTrusted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newLaggingHost(t)
		isTrusted := func() bool {
			synctest.Wait()
			return !h.order(t.Context())
		}
		before := isTrusted()
		listed := isTrusted()
		time.Sleep(maxSilence)
		silent := isTrusted()
		h.long.events <- h.write("0", "blog")
		heard := isTrusted()
		h.long.Close()
		if got := []bool{before, listed, silent, heard, isTrusted()}; !slices.Equal(got, []bool{false, true, false, true, false}) {
			t.Errorf("before a list, after it, in silence, after an event and after a cut: %v", got)
		}
	})
}

func TestAnIndexIsOnlyUsedIfItIsProvenFresh(t *testing.T) {
	restore := func(h *laggingHost, version int) { h.writes = h.writes[:version] }
	for name, test := range map[string]struct {
		before func(*laggingHost)
		lists  int32
	}{
		"the watch lags":       {func(*laggingHost) {}, 0},
		"no bookmark comes":    {func(h *laggingHost) { h.lacksBookmarks = true }, 1},
		"no time is left":      {func(h *laggingHost) { h.patience = 0 }, 1},
		"the right is revoked": {func(h *laggingHost) { h.watchError = errors.New("forbidden") }, 1},
		"its lifetime is over": {func(*laggingHost) { time.Sleep(indexLifetime) }, 1},
		"it has grown too far": {func(h *laggingHost) { h.long.events <- h.write("1", strings.Repeat("a", watchBytes)) }, 1},
		"versions go back":     {func(h *laggingHost) { restore(h, 10) }, 1},
		"versions are reused":  {func(h *laggingHost) { h.long.Close(); restore(h, minWatched-1) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newSlowHost(t)
				h.expect(0)
				test.before(h)
				synctest.Wait()
				h.write("0", "shop")
				h.writes = append(h.writes, nil)
				h.expect(1)
				if got := h.lists.Load() - 1; got != test.lists {
					t.Errorf("got %d more lists, want %d", got, test.lists)
				}
				time.Sleep(2 * indexLifetime)
				if !h.indexes.memory.TryAcquire(2*watchBytes) || h.indexes.get(watchKey{}) != nil {
					t.Error("an index has outlived its watch")
				}
			})
		})
	}
}

func TestSomeKindsKeepNoIndex(t *testing.T) {
	for name, prepare := range map[string]func(*laggingHost){
		"few objects":       func(h *laggingHost) { h.writes[0] = nil },
		"no right to watch": func(h *laggingHost) { h.watchError = errors.New("forbidden") },
		"no memory":         func(h *laggingHost) { h.write("1", strings.Repeat("a", watchBytes)) },
	} {
		h := newLaggingHost(t)
		prepare(h)
		h.expect(0)
		if h.indexes.get(watchKey{}) != nil || !h.indexes.memory.TryAcquire(2*watchBytes) {
			t.Errorf("%s: an index is kept", name)
		}
	}
}

func TestAnIndexDoesNotAnswerForAHostThatFails(t *testing.T) {
	h := newLaggingHost(t)
	h.expect(0)
	h.versionsError = errors.New("another identity")
	if _, _, err := h.indexes.read(t.Context(), h, demand{patience: h.patience}); !errors.Is(err, h.versionsError) {
		t.Errorf("got %v", err)
	}
}

func TestALateEventUndoesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newSlowHost(t)
		h.expect(0)
		late := h.write("0", "blog")
		h.write("0", "shop")
		h.expect(1)
		h.long.events <- late
		synctest.Wait()
		if len(h.indexes.get(watchKey{}).overlapping(hostName("shop"))) != 1 {
			t.Error("the holder is lost")
		}
	})
}

func TestConcurrentRequestsWaitForOneBookmark(t *testing.T) {
	for _, lacksBookmarks := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			h := newSlowHost(t)
			h.expect(0)
			h.writes, h.lacksBookmarks = append(h.writes, nil), lacksBookmarks
			var requests sync.WaitGroup
			for range 5 {
				requests.Go(func() { h.expect(0) })
			}
			requests.Wait()
			if got := h.watches.Load(); got != 2 {
				t.Errorf("got %d watches, want the long one and one more", got)
			}
		})
	}
}
