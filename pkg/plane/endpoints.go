package plane

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/keyed"
)

// consumerConfig reaches a consumer's workspace on its shard.
func (s *Set) consumerConfig(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name) (_ *rest.Config, err error) {
	address := s.consumers.URL(export)
	if consumer != allConsumers && consumer != "" {
		if address, err = s.consumers.ConsumerURL(ctx, export, consumer); err != nil {
			return nil, err
		}
	}
	return at(s.kcp, address+"/clusters/"+consumer.String()), nil
}

// EachShard calls follow in a goroutine for each shard that has consumers of the export, with a context that ends when it has none. url is
// Consumers.URL on that shard, and consumers lists and watches all of them there. EachShard returns when ctx and all calls have ended.
func (s *Set) EachShard(ctx context.Context, export v1alpha1.ExportKey, follow func(ctx context.Context, url string, consumers metadata.Interface)) {
	var running keyed.Group[string]
	defer running.Wait()
	for ctx.Err() == nil {
		urls, changed := s.consumers.URLsInUse(export)
		running.Set(ctx, urls, func(ctx context.Context, url string) {
			consumers, err := metadata.NewForConfig(s.allConsumersAt(url))
			if err != nil {
				klog.FromContext(ctx).Error(err, "consumers can't be watched", "export", export.String())
				return
			}
			follow(ctx, url, consumers)
		})
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (s *Set) allConsumersAt(url string) *rest.Config {
	return at(s.kcp, url+"/clusters/"+allConsumers.String())
}
