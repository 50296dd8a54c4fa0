package follow

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
)

// counter checks once an hour. Each check waits for the test to say whether the object exists.
type counter struct {
	*Loop
	exists chan bool
	checks atomic.Int32
	ended  atomic.Bool
}

func (c *counter) Run(ctx context.Context) {
	defer c.ended.Store(true)
	c.Repeat(ctx, func(ctx context.Context) (time.Duration, bool) {
		c.checks.Add(1)
		select {
		case exists := <-c.exists:
			return time.Hour, exists
		case <-ctx.Done():
			return 0, true
		}
	})
}

func newCounters() *Set[string, *counter] {
	return NewSet((*unstructured.Unstructured).GetName, func(_ string, loop *Loop) *counter { return &counter{Loop: loop, exists: make(chan bool)} })
}

func TestAFollowerOnlyLeavesIfNoEventHasComeSinceItsCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := newCounters()
		set.Open(t.Context())
		first, _ := set.Follow("a")
		set.Follow("a")
		first.exists <- false
		time.Sleep(time.Second)
		if now, _ := set.Get("a"); now != first || first.checks.Load() != 2 {
			t.Fatalf("the object may have been created again, but its follower made %d checks", first.checks.Load())
		}
		first.exists <- false
		synctest.Wait()
		if _, known := set.Get("a"); known || !first.ended.Load() {
			t.Error("the follower of an object that is gone has stayed")
		}
	})
}

func TestRunFollowsWhatIsStoredAndEndsItsFollowers(t *testing.T) {
	set := newCounters()
	if _, started := set.Follow("a"); started {
		t.Fatal("a follower has started before Open")
	}
	set.Open(t.Context())
	stored := unstructured.Unstructured{}
	stored.SetName("a")
	source := &cache.ListWatch{
		ListWithContextFunc: func(context.Context, metav1.ListOptions) (runtime.Object, error) {
			return &unstructured.UnstructuredList{Items: []unstructured.Unstructured{stored}}, nil
		},
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watch.NewFake(), nil },
	}
	ctx, stop := context.WithCancel(t.Context())
	var follower *counter
	go func() {
		defer stop()
		for deadline := time.Now().Add(time.Minute); follower == nil && time.Now().Before(deadline); time.Sleep(time.Millisecond) {
			follower, _ = set.Get("a")
		}
	}()
	_ = set.Run(ctx, source)
	if follower == nil || !follower.ended.Load() || set.IsOpen() {
		t.Errorf("expected a follower that has ended and a closed set, got %+v", follower)
	}
}
