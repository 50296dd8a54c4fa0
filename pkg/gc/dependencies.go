package gc

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// usage is what instances rely on: a revision, and the resources of their inventories. Instances of one kind mostly rely on
// the same, so they share it.
type usage struct {
	key       string
	sources   []planeResource
	instances int
}

// join counts an instance in with those that rely on the same. The mutex is held.
func (x *index) join(key string, sources []planeResource) (joined *usage, isNew bool) {
	joined, ok := x.usages[key]
	if !ok {
		joined = &usage{key: key, sources: sources}
		x.usages[key] = joined
	}
	joined.instances++
	return joined, !ok
}

// leave says whether no instance relies on that any more. The mutex is held.
func (x *index) leave(left *usage) (last bool) {
	if left == nil {
		return false
	}
	if left.instances--; left.instances > 0 {
		return false
	}
	delete(x.usages, left.key)
	return true
}

// sources are those of all inventories.
func (x *index) sources() sets.Set[planeResource] {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	all := sets.New[planeResource]()
	for _, usage := range x.usages {
		all.Insert(usage.sources...)
	}
	return all
}

// sourcesOf lists the resources of an instance's inventory, sorted.
func sourcesOf(rows []v1alpha1.ComposedResource, host string) []planeResource {
	sources := sets.New[planeResource]()
	for _, row := range rows {
		if row.Resource != "" {
			sources.Insert(resourceOn(row.Target, row.GVR(), host))
		}
	}
	return slices.SortedFunc(maps.Keys(sources), func(a, b planeResource) int { return strings.Compare(a.String(), b.String()) })
}

// usageKey differs between failed instances and others: the blueprint's status says whether there are any.
func usageKey(instance *unstructured.Unstructured, sources []planeResource) string {
	return fmt.Sprintln(engine.RevisionOf(instance), engine.HasFailed(instance), sources)
}
