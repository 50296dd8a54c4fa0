package etcd

import (
	"context"
	"errors"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestCallsOfAStoppedServerFail(t *testing.T) {
	embedded, backend := startEmbedded(t, t.TempDir())
	backend.Close()
	embedded.Stop()
	if _, err := backend.Client().KV.Get(t.Context(), "/krop", clientv3.WithSerializable()); err == nil {
		t.Error("a stopped server answers a read")
	}
	if _, err := backend.Client().KV.Put(t.Context(), "/krop/late", "value"); err == nil {
		t.Error("a stopped server has taken a write")
	}
}

// TestWritesThatTakeTooLongSaySo gives writes more and more time, until there is enough.
func TestWritesThatTakeTooLongSaySo(t *testing.T) {
	embedded, backend := startEmbedded(t, t.TempDir())
	defer embedded.Stop()
	defer backend.Close()
	for allowed := time.Duration(0); ; allowed += 5 * time.Microsecond {
		ctx, cancel := context.WithTimeout(t.Context(), allowed)
		_, err := backend.Client().KV.Put(ctx, "/krop/a", "value")
		cancel()
		if err == nil {
			return
		}
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("after %v: %v", allowed, err)
		}
	}
}
