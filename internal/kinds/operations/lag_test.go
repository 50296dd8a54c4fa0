package operations

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// laggingWatcher holds back the events of instances while lag is locked.
type laggingWatcher struct {
	clientv3.Watcher
	lag *sync.Mutex
}

func (w laggingWatcher) Watch(ctx context.Context, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	in := w.Watcher.Watch(ctx, key, options...)
	if !strings.Contains(key, "/databases") {
		return in
	}
	out := make(chan clientv3.WatchResponse)
	go func() {
		defer close(out)
		for response := range in {
			w.lag.Lock()
			select {
			case out <- response:
			case <-ctx.Done():
			}
			w.lag.Unlock()
		}
	}()
	return out
}

func TestARunSkipsNoInstanceForWhatALaggingCacheSays(t *testing.T) {
	s := start(t)
	s.instance("alpha/changed", "", "ready: false")
	s.create(onRequest + forAll + `when: "${object.spec.ready}"`)
	s.await("<nil>", func() string { // the cache has to have the old version
		_, err := s.instances.GetCached(s.ctx, s.instanceKey("alpha/changed"))
		return fmt.Sprint(err)
	})
	s.lag.Lock() // a list waits three seconds for the cache, and then asks etcd
	defer s.lag.Unlock()
	s.edit("alpha/changed", true, "spec", "ready")
	s.instance("alpha/new", "", "ready: true")
	s.equal(s.run(anyRun).Status.Message, "succeeded for 2 instances")
}
