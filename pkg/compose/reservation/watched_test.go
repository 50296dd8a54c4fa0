package reservation

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/watch"
)

// pass lets time go by, with an event on each open watch once a minute.
func (h *laggingHost) pass(duration time.Duration) {
	for range duration / time.Minute {
		time.Sleep(time.Minute)
		synctest.Wait()
		h.send(h.write("1", "other"))
	}
}

func (h *laggingHost) send(event watch.Event) {
	for _, stream := range h.open() {
		stream.events <- event
	}
	synctest.Wait()
}

// open returns the long watches that have not ended, the oldest first.
func (h *laggingHost) open() (streams []scriptedStream) {
	for _, stream := range h.allLong {
		if stream.ctx.Err() == nil {
			streams = append(streams, stream)
		}
	}
	return streams
}

func TestAnIndexLastsWhileItIsUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newSlowHost(t)
		for range 12 {
			h.order(t.Context())
			h.pass(indexLifetime / 2)
		}
		h.send(h.write("0", "shop"))
		h.expect(1)
		h.expectLists(1)

		h.pass(2 * indexLifetime)
		if len(h.open()) > 0 || !h.indexes.memory.TryAcquire(2*watchBytes) {
			t.Error("an index that nobody asks for is kept")
		}
	})
}

func TestAFailedRenewalIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newSlowHost(t)
		h.order(t.Context())
		h.watchError = errors.New("too many requests")
		h.pass(indexLifetime - renewalMargin + time.Minute)
		h.watchError = nil
		h.pass(renewalMargin)
		h.order(t.Context())
		h.expectLists(1)
	})
}

func TestACutDuringARenewalEndsTheIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newSlowHost(t)
		h.order(t.Context())
		h.pass(indexLifetime - renewalMargin + time.Minute)
		if len(h.open()) != 2 {
			t.Fatalf("%d watches are open, want one and its successor", len(h.open()))
		}
		h.open()[0].Close()
		synctest.Wait()
		if len(h.open()) > 0 || h.indexes.get(watchKey{}) != nil {
			t.Error("the successor is believed, although its server may have been restored")
		}
	})
}
