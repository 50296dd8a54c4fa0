package rollout

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// maxCanaries bounds the extra steps for a workload that no instance has any more with the new revision.
const maxCanaries = 5

// canaryPosition ends the next step early, at the first ready instance that can show what the moved ones can't. These show nothing if
// they were not ready before, or if their users have changed them since. Nor do they show that a workload works which they leave out.
func canaryPosition(next *v1alpha1.RolloutStatus, queue []Instance) int64 {
	moved := reached(next, queue)
	canaries := slices.DeleteFunc(slices.Clone(queue[:moved]), func(i Instance) bool { return !isCanary(next, i) })
	if moved == 0 || len(canaries) >= maxCanaries {
		return positions
	}
	untried := workloadsLeftOutBy(canaries)
	isUntried := func(row v1alpha1.ComposedResource) bool { return row.Name != "" && untried.Has(row.ID) }
	for _, i := range queue[moved:] {
		showsMore := len(canaries) == 0 || slices.ContainsFunc(i.Composition.Resources, isUntried)
		if i.Health == Ready && showsMore && wouldBeCanary(next, i) {
			return position(next, i.UID) + 1
		}
	}
	return positions
}

// workloadsLeftOutBy returns the ids of the workloads and custom resources that none of the instances has a child for.
func workloadsLeftOutBy(instances []Instance) sets.Set[string] {
	leftOut, present := sets.New[string](), sets.New[string]()
	for _, i := range instances {
		for _, row := range i.Composition.Resources {
			switch {
			case row.Name != "":
				present.Insert(row.ID)
			case isWorkload(row):
				leftOut.Insert(row.ID)
			}
		}
	}
	return leftOut.Difference(present)
}

// isWorkload is also true for a custom resource.
func isWorkload(row v1alpha1.ComposedResource) bool {
	kind := schema.FromAPIVersionAndKind(row.APIVersion, row.Kind).GroupKind()
	return workloads.Is(kind) || fate.IsCustom(kind.Group)
}
