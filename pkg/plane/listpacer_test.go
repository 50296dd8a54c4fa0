package plane

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"
)

func TestAListWaitsForItsTurnOnItsShard(t *testing.T) {
	const rounds, quick = 5, 10 * time.Millisecond
	for name, test := range map[string]struct {
		shard            string
		provider         logicalcluster.Name
		othersTake, want time.Duration
	}{
		"behind the provider's others": {"one", "large", quick, rounds * quick},
		"behind lists that hang":       {"one", "large", time.Hour, rounds * slowList},
		"of another provider":          {"one", "small", quick, quick},
		"on another shard":             {"two", "large", time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pacer, began := newListPacer(), time.Now()
				list := func(shard string, provider logicalcluster.Name, export int, takes time.Duration) {
					source := &cache.ListWatch{ListWithContextFunc: func(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
						time.Sleep(takes)
						return &metav1.List{}, ctx.Err()
					}}
					url := fmt.Sprintf("https://%s/services/apiexport/%s/%d", shard, provider, export)
					if _, err := pacer.paced(url, provider, source).ListWithContext(t.Context(), metav1.ListOptions{}); err != nil {
						t.Error(err)
					}
				}
				var others sync.WaitGroup
				defer others.Wait()
				for export := range rounds * listsPerShard {
					others.Go(func() { list("one", "large", export, test.othersTake) })
				}
				synctest.Wait()
				list(test.shard, test.provider, 0, 0)
				if waited := time.Since(began); waited != test.want {
					t.Errorf("it has waited %s, want %s", waited, test.want)
				}
			})
		})
	}
}
