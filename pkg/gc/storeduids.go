package gc

import (
	"context"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// storedUIDs returns the UIDs of a consumer's instances from etcd. Those of others are not needed: the
// index has all but the newest instances, whose children name their consumer.
type storedUIDs func(consumer logicalcluster.Name) (sets.Set[types.UID], error)

// readStoredUIDs reads each consumer once, when it is first asked for. The result is not safe for concurrent use.
func readStoredUIDs(ctx context.Context, instances Instances) storedUIDs {
	reads := map[logicalcluster.Name]func() (sets.Set[types.UID], error){}
	return func(consumer logicalcluster.Name) (sets.Set[types.UID], error) {
		if reads[consumer] == nil {
			reads[consumer] = sync.OnceValues(func() (sets.Set[types.UID], error) { return instances.UIDsIn(ctx, consumer) })
		}
		return reads[consumer]()
	}
}
