package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"k8s.io/client-go/discovery"

	"go.opendefense.cloud/krop/pkg/budget"
)

// watchUntilRefused keeps watches open until ctx ends.
func (a actor) watchUntilRefused(ctx context.Context) (open int, refusal error) {
	config, err := bed.Config(a.user)
	must(a.t, err)
	client, err := discovery.NewDiscoveryClientForConfig(config)
	must(a.t, err)
	for ; open <= budget.WatchesPerConsumer.Default; open++ {
		events, err := client.RESTClient().Get().AbsPath("/apis", bundles.GroupVersion().String(), bundles.Resource).
			Param("watch", "true").Param("resourceVersion", "0").MaxRetries(0).Stream(ctx)
		if err != nil {
			return open, err
		}
		a.t.Cleanup(func() { _ = events.Close() })
	}
	return open, nil
}

// Seven workspaces may have more watches than a shard runs requests.
func TestLongWatchesLeaveAShardRoomForRequests(t *testing.T) {
	alone(t)
	var consumers []actor
	for i := range 7 {
		consumers = append(consumers, newConsumer(t, fmt.Sprint("watcher", i)))
	}
	watching, stop := context.WithCancel(t.Context())
	defer stop()
	var open int
	var refusal error
	for _, consumer := range consumers {
		open, refusal = consumer.watchUntilRefused(watching)
	}
	if open == 0 || refusal == nil || !strings.Contains(refusal.Error(), budget.WatchesPerShard.Name) {
		t.Errorf("the last workspace has got %d watches, and then %v", open, refusal)
	}
	consumers[6].create(bundle("beside", nil))

	stop()
	eventually(t, "a workspace gets all of its watches again", func() error {
		if _, refusal := consumers[6].watchUntilRefused(t.Context()); !strings.Contains(fmt.Sprint(refusal), budget.WatchesPerConsumer.Name) {
			return fmt.Errorf("the last answer is %w", refusal)
		}
		return nil
	})
}
