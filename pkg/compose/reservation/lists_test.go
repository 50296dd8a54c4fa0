package reservation

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.opendefense.cloud/krop/pkg/plane"
)

func TestConcurrentOrdersShareOneList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newSlowHost(t)
		var orders sync.WaitGroup
		for range 4 {
			orders.Go(func() { h.order(t.Context()) })
		}
		orders.Wait()
		h.expectLists(1)
	})
}

// giveUp is an order that ends before the first objects of its list have come.
func (h *laggingHost) giveUp() {
	ctx, cancel := context.WithTimeout(h.t.Context(), h.listing/4)
	defer cancel()
	if _, _, err := h.indexes.read(ctx, h, demand{trusts: true}); !errors.Is(err, plane.ErrNotReachable) {
		h.t.Errorf("got %v, want the error of a slow host", err)
	}
	synctest.Wait() // orders what the list has read before the test's next write
}

func TestAListOutlivesItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newSlowHost(t)
		h.giveUp()
		h.giveUp()
		h.order(t.Context())
		h.expectLists(1)
	})
}

func TestAListThatCannotBeKeptEndsWithItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newSlowHost(t)
		h.write("1", strings.Repeat("a", watchBytes))
		h.giveUp()
		list := h.indexes.lists.running(watchKey{})
		<-list.done
		if !errors.Is(list.err, context.Canceled) || !h.indexes.memory.TryAcquire(2*watchBytes) {
			t.Errorf("the list has ended with %v, or holds memory", list.err)
		}
	})
}

func TestAListFromBeforeARequestProvesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		prepare func(*laggingHost)
		lists   int32
	}{
		"an index is kept":  {func(*laggingHost) {}, 1},
		"few objects":       {func(h *laggingHost) { h.writes = h.writes[:10] }, 2},
		"no right to watch": {func(h *laggingHost) { h.watchError = errors.New("forbidden") }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newSlowHost(t)
				test.prepare(h)
				h.giveUp()
				h.write("0", "shop")
				var requests sync.WaitGroup
				for range 4 {
					requests.Go(func() { h.expect(1) })
				}
				requests.Wait()
				h.expectLists(test.lists)
			})
		})
	}
}

func TestAnOrderOfASmallKindWaitsForNoOtherList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newSlowHost(t)
		h.writes = h.writes[:10]
		h.order(t.Context())
		h.giveUp()
		h.write("0", "shop")
		began := time.Now()
		h.expect(1)
		if waited := time.Since(began); waited != h.listing {
			t.Errorf("it has taken %s, want the time of one list", waited)
		}
	})
}

func TestARequestDoesNotGetAnotherOnesError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lists := newSharedLists()
		go func() {
			_, _ = lists.after(t.Context(), watchKey{}, nil, func() (*index, error) {
				time.Sleep(time.Second)
				return nil, errors.New("too many calls of this consumer")
			})
		}()
		synctest.Wait()
		own := newIndex(reading{})
		if got, err := lists.after(t.Context(), watchKey{}, nil, func() (*index, error) { return own, nil }); got != own || err != nil {
			t.Errorf("got %p and %v, want the result of its own list", got, err)
		}
	})
}
