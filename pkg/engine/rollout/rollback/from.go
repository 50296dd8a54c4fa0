package rollback

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// fromAfter returns target's choice of fields. A rollback does not bring an earlier kind back, so the same choice keeps the checksum and
// the exceptions that fit the kind as it is.
func fromAfter(current, target *v1alpha1.KindFields) *v1alpha1.KindFields {
	if current == nil || !covers(target, current) {
		return target
	}
	if sets.New(current.Spec...).HasAll(target.Spec...) && sets.New(current.Status...).Equal(sets.New(target.Status...)) {
		kept := current.DeepCopy()
		kept.Namespaces = target.Namespaces
		return kept
	}
	return target
}

// covers says whether a takes each field of the spec that b takes, whatever the kind has.
func covers(a, b *v1alpha1.KindFields) bool {
	if a == nil || b == nil {
		return b == nil
	}
	return a.Resource == b.Resource && sets.New(a.Spec...).HasAll(b.Spec...) && sets.New(b.Except...).HasAll(a.Except...)
}

// statusLeaves are the paths of the status that a schema computes or takes from a kind.
func statusLeaves(schema *v1alpha1.Schema) [][]string {
	paths := leavesOf(schema.Status.Raw, nil)
	if from := readBy(schema).From; from != nil {
		for _, text := range from.Status {
			if path := knownkinds.ParsePath(text); path != nil {
				paths = append(paths, slices.DeleteFunc(path, func(step string) bool { return step == knownkinds.EachItem }))
			}
		}
	}
	return paths
}
