package gc

import (
	"hash/maphash"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// A child that is deleted before a watch has seen it causes no event. That can happen before the first list, and while the watch is
// interrupted. So after each list, instances get a pass if their inventory has a child that the watch doesn't know. The pass reads the child.

// presentChildren are those that one watch has reported, and not yet as deleted. They need no lock: a watch delivers one event at a time.
type presentChildren map[uint64]struct{}

// presenceKey tells children of the same name in different consumers' workspaces apart. child is a childHash.
func presenceKey(of planeResource, consumer logicalcluster.Name, child uint64) uint64 {
	if of.target != v1alpha1.TargetConsumer {
		return child
	}
	return child ^ maphash.String(childSeed, consumer.String())
}

func (p presentChildren) record(of planeResource, event watch.EventType, child metav1.Object) {
	key := presenceKey(of, logicalcluster.From(child), childHash(of.keyOf(child.GetNamespace(), child.GetName())))
	if event == watch.Deleted {
		delete(p, key)
	} else {
		p[key] = struct{}{}
	}
}

// missingChildren returns the instances whose inventory has a child of the resource that is not present.
func (x *index) missingChildren(of planeResource, present presentChildren) map[types.UID]v1alpha1.InstanceKey {
	resource := childHash(of.keyOf("", "")) & resourceBits
	return x.where(func(i *indexed) bool {
		return i.usage != nil && slices.Contains(i.usage.sources, of) && slices.ContainsFunc(i.children, func(child uint64) bool {
			_, isPresent := present[presenceKey(of, i.key.Cluster, child)]
			return child&resourceBits == resource && !isPresent
		})
	})
}
