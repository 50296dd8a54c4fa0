package managedfields

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// No dry run of an apply removes fields of other managers. So krop merges the object itself, and dry-runs an update. Kubernetes' library
// needs the kind's schema for that. Here, the managed fields say which maps and lists are merged.

// AppliedWithout is what an apply would make of live, once the additions are gone.
func AppliedWithout(removed Additions, live, desired *unstructured.Unstructured, manager string) (*unstructured.Unstructured, error) {
	own, others, err := Split(live.GetManagedFields(), manager)
	if err != nil {
		return nil, err
	}
	out := live.DeepCopy()
	for _, path := range removed {
		withoutField(out.Object, path)
	}
	Prune(out, desired, own, others)
	mergeFields(out.Object, runtime.DeepCopyJSON(desired.Object), own.Union(others))
	return out, nil
}

// withoutField changes maps in place, and returns the JSON value.
func withoutField(in any, path fieldpath.Path) any {
	step, isLast := path[0], len(path) == 1
	switch container := in.(type) {
	case map[string]any:
		if step.FieldName == nil || container[*step.FieldName] == nil {
			return in
		}
		if isLast {
			delete(container, *step.FieldName)
		} else {
			container[*step.FieldName] = withoutField(container[*step.FieldName], path[1:])
		}
	case []any:
		at := slices.IndexFunc(container, func(item any) bool { return isElement(item, step) })
		if at >= 0 && isLast {
			return slices.Delete(container, at, at+1)
		}
		if at >= 0 {
			withoutField(container[at], path[1:])
		}
	}
	return in
}

// merged returns a JSON value. owned are the fields below it: without any, it is replaced as a whole.
func merged(present, desired any, owned *fieldpath.Set) any {
	if owned.Empty() {
		return desired
	}
	switch wanted := desired.(type) {
	case map[string]any:
		if fields, isMap := present.(map[string]any); isMap {
			mergeFields(fields, wanted, owned)
			return fields
		}
	case []any:
		elements, _ := present.([]any)
		return mergedElements(elements, wanted, owned)
	}
	return desired
}

func mergeFields(present, desired map[string]any, owned *fieldpath.Set) {
	for name, wanted := range desired {
		present[name] = merged(present[name], wanted, owned.WithPrefix(fieldpath.PathElement{FieldName: &name}))
	}
}

func mergedElements(present, desired []any, owned *fieldpath.Set) []any {
	keys := slices.Collect(owned.Members.All())
	for _, wanted := range desired {
		known := slices.IndexFunc(keys, func(key fieldpath.PathElement) bool { return isSetAs(wanted, key) })
		at := -1
		if known >= 0 {
			at = slices.IndexFunc(present, func(item any) bool { return isElement(item, keys[known]) })
		}
		if at < 0 {
			present = append(present, wanted)
		} else {
			present[at] = merged(present[at], wanted, owned.WithPrefix(keys[known]))
		}
	}
	return present
}
