package engine

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const resourcesPath = "spec.resources"

func isBlueprint(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind() == v1alpha1.GroupVersion.WithKind("ResourceGraphDefinition")
}

// movedResources compares the resources of a blueprint by id, and reports whether it did. If none has moved, their positions match
// them as well, and paths keep the index that error messages have too.
func (d *differ) movedResources(before, after []any) bool {
	oldIDs, newIDs := textsOf(before, "id"), textsOf(after, "id")
	for i, previous := range textsOf(after, "previousId") {
		if at := slices.Index(oldIDs, previous); at >= 0 && !slices.Contains(oldIDs, newIDs[i]) {
			oldIDs[at] = newIDs[i]
		}
	}
	oldOrder, newOrder := alsoIn(oldIDs, newIDs), alsoIn(newIDs, oldIDs)
	hasMoved := func(id string) bool { return slices.Index(oldIDs, id) != slices.Index(newIDs, id) }
	old, now := byID(before, oldIDs), byID(after, newIDs)
	if !slices.ContainsFunc(newOrder, hasMoved) || len(old) < len(before) || len(now) < len(after) {
		return false
	}
	d.values(resourcesPath+"[*].id", oldOrder, newOrder) // another order is a new revision too
	d.maps(resourcesPath, old, now)
	return true
}

func textsOf(objects []any, field string) []string {
	texts := make([]string, len(objects))
	for i, element := range objects {
		object, _ := element.(map[string]any)
		texts[i], _ = object[field].(string)
	}
	return texts
}

func alsoIn(ids, others []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !slices.Contains(others, id) })
}

func byID(resources []any, ids []string) map[string]any {
	out := make(map[string]any, len(resources))
	for i, id := range ids {
		out["["+id+"]"] = resources[i]
	}
	return out
}
