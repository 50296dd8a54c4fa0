package histories

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// This is as much of server-side apply as the shapes need: each field has one manager, and lists are atomic.

// leaves are values by their paths, in the notation of managedFields, with a space before each step.
type leaves map[string]any

func (l leaves) add(path, prefix string, value any) {
	fields, isMap := value.(map[string]any)
	if !isMap || len(fields) == 0 {
		l[path] = value
	}
	for name, field := range fields {
		l.add(path+" "+prefix+name, prefix, field)
	}
}

func stepsOf(path string) []string { return strings.Split(path, " f:")[1:] }

// leavesOf returns the fields that a manager can own.
func leavesOf(object *unstructured.Unstructured) leaves {
	found := leaves{}
	for _, path := range []string{" f:spec", " f:data", " f:metadata f:labels", " f:metadata f:annotations"} {
		value, _, _ := unstructured.NestedFieldNoCopy(object.Object, stepsOf(path)...)
		found.add(path, "f:", value)
		delete(found, path)
	}
	return found
}

// managers has the manager of each path.
type managers map[string]string

func managersOf(object *unstructured.Unstructured) managers {
	found := managers{}
	value, _, _ := unstructured.NestedFieldNoCopy(object.Object, "metadata", "managedFields")
	entries, _ := value.([]any)
	for _, each := range entries {
		fields, owned := each.(map[string]any), leaves{}
		if fields["subresource"] == nil {
			owned.add("", "", fields["fieldsV1"])
		}
		for path := range owned {
			found[path] = fields["manager"].(string)
		}
	}
	return found
}

func (m managers) putInto(object *unstructured.Unstructured) {
	trees := map[string]map[string]any{}
	for path, manager := range m {
		if trees[manager] == nil {
			trees[manager] = map[string]any{}
		}
		set(trees[manager], map[string]any{}, strings.Fields(path)...)
	}
	var entries []any
	for _, manager := range slices.Sorted(maps.Keys(trees)) {
		entries = append(entries, map[string]any{
			"manager": manager, "operation": "Apply", "apiVersion": object.GetAPIVersion(), "fieldsType": "FieldsV1", "fieldsV1": trees[manager],
		})
	}
	object.Object["metadata"].(map[string]any)["managedFields"] = entries
}

// afterApply returns live as plane.Plane's Apply leaves it. An instance inherits the fields of earlier instances.
func afterApply(live, desired *unstructured.Unstructured, manager string) *unstructured.Unstructured {
	next, owners := live.DeepCopy(), managersOf(live)
	for path, owner := range owners {
		if strings.HasPrefix(owner, v1alpha1.FieldManagerPrefix) {
			unstructured.RemoveNestedField(next.Object, stepsOf(path)...)
			delete(owners, path)
		}
	}
	for path, value := range leavesOf(desired) {
		set(next.Object, value, stepsOf(path)...)
		owners[path] = manager
	}
	owners.putInto(next)
	return next
}

// afterUpdate returns a copy of changed in which the manager owns what differs from live.
func afterUpdate(live, changed *unstructured.Unstructured, manager string) *unstructured.Unstructured {
	before, earlier, owners := leavesOf(live), managersOf(live), managers{}
	for path, value := range leavesOf(changed) {
		if !reflect.DeepEqual(before[path], value) {
			owners[path] = manager
		} else if owner, isOwned := earlier[path]; isOwned {
			owners[path] = owner
		}
	}
	next := changed.DeepCopy()
	owners.putInto(next)
	return next
}

// dropNulls does what the server's decoder does to the empty fields of a typed client.
func dropNulls(value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			if field == nil {
				delete(value, name)
			}
			dropNulls(field)
		}
	case []any:
		for _, item := range value {
			dropNulls(item)
		}
	}
}

func set(object map[string]any, value any, path ...string) {
	must(unstructured.SetNestedField(object, value, path...))
}

func text(object *unstructured.Unstructured, path ...string) string {
	value, _, _ := unstructured.NestedString(object.Object, path...)
	return value
}

// must is for errors that only a mistake in this package can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
