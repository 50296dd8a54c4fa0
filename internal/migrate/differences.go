package migrate

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/structured-merge-diff/v6/value"
)

// changedFields are the paths outside of the metadata at which an apply would give an object another value.
func changedFields(desired, live map[string]any) (paths []string) {
	for _, name := range slices.Sorted(maps.Keys(desired)) {
		if !slices.Contains([]string{"apiVersion", "kind", "metadata", "status"}, name) {
			paths = append(paths, differences(name, desired[name], live[name])...)
		}
	}
	return paths
}

// differences allows the object what defaults and webhooks have added. They also drop empty values.
func differences(path string, desired, live any) (paths []string) {
	switch wanted := desired.(type) {
	case map[string]any:
		present, _ := live.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(wanted)) {
			paths = append(paths, differences(path+"."+name, wanted[name], present[name])...)
		}
	case []any:
		present, _ := live.([]any)
		if len(present) != len(wanted) {
			return []string{path}
		}
		for i := range wanted {
			paths = append(paths, differences(path+"["+strconv.Itoa(i)+"]", wanted[i], present[i])...)
		}
	default:
		if !value.Equals(value.NewValueInterface(desired), value.NewValueInterface(live)) {
			return []string{path}
		}
	}
	return paths
}

// maxListed keeps a line of the plan readable.
const maxListed = 8

func listed(items []string) string {
	if len(items) <= maxListed {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:maxListed], ", "), len(items)-maxListed)
}
