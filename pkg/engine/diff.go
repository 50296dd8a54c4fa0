package engine

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Diff returns the fields in which an object differs from what it was before, sorted by path. If before is nil, these are all
// fields but the object's identity. Status, and metadata that API servers write, don't count.
func Diff(before, after *unstructured.Unstructured) []v1alpha1.FieldChange {
	if before == nil {
		before = &unstructured.Unstructured{Object: map[string]any{"metadata": map[string]any{}}}
		before.SetGroupVersionKind(after.GroupVersionKind())
		before.SetNamespace(after.GetNamespace())
		before.SetName(after.GetName())
	}
	d := differ{secret: isSecret(after), blueprint: isBlueprint(after)}
	d.maps("", Authored(before), Authored(after))
	return d.changes
}

// Authored returns an object without its status and the metadata that API servers write. The result shares values with the object.
func Authored(object *unstructured.Unstructured) map[string]any {
	out := maps.Clone(object.Object)
	delete(out, "status")
	if isSecret(object) {
		out = withStringData(out)
	}
	metadata, _ := out["metadata"].(map[string]any)
	metadata = maps.Clone(metadata)
	for _, field := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "selfLink", "managedFields"} {
		delete(metadata, field)
	}
	if annotations, is := metadata["annotations"].(map[string]any); is {
		annotations = maps.Clone(annotations)
		delete(annotations, "kubectl.kubernetes.io/last-applied-configuration") // the object once more
		delete(annotations, v1alpha1.AnnotationCluster)                         // kcp writes it
		metadata["annotations"] = annotations
	}
	out["metadata"] = metadata
	return out
}

type differ struct {
	secret    bool
	blueprint bool
	changes   []v1alpha1.FieldChange
}

func (d *differ) values(path string, before, after any) {
	if reflect.DeepEqual(before, after) || hasNothing(before) && hasNothing(after) {
		return
	}
	oldMap, wasMap := before.(map[string]any)
	newMap, isMap := after.(map[string]any)
	if (wasMap || before == nil) && (isMap || after == nil) {
		d.maps(path, oldMap, newMap)
		return
	}
	oldList, wasList := before.([]any)
	newList, isList := after.([]any)
	if d.blueprint && path == resourcesPath && d.movedResources(oldList, newList) {
		return
	}
	if (wasList || before == nil) && (isList || after == nil) && areObjects(oldList) && areObjects(newList) {
		d.maps(path, byName(oldList, newList), byName(newList, oldList))
		return
	}
	d.changes = append(d.changes, v1alpha1.FieldChange{Path: path, Old: d.text(path, before), New: d.text(path, after)})
}

// hasNothing says whether a value is absent, or an empty map or list, which is the same to API servers.
func hasNothing(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return len(value) == 0
	case []any:
		return len(value) == 0
	default:
		return value == nil
	}
}

func (d *differ) maps(path string, before, after map[string]any) {
	keys := maps.Clone(before)
	if keys == nil {
		keys = map[string]any{}
	}
	maps.Copy(keys, after)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		d.values(join(path, key), before[key], after[key])
	}
}

// join is a path as kubectl and CEL write it. Elements of lists come with their brackets.
func join(path, key string) string {
	switch {
	case strings.HasPrefix(key, "["):
		return path + key
	case strings.ContainsAny(key, "./"):
		return path + "[" + strconv.Quote(key) + "]"
	case path == "":
		return key
	default:
		return path + "." + key
	}
}

func areObjects(list []any) bool {
	return !slices.ContainsFunc(list, func(element any) bool { _, is := element.(map[string]any); return !is })
}

// byName is a list by its elements' names, if all of both lists have one of their own, and otherwise by their places.
func byName(list, other []any) map[string]any {
	named := haveNames(list) && haveNames(other)
	out := make(map[string]any, len(list))
	for i, element := range list {
		key := strconv.Itoa(i)
		if named {
			key = nameOf(element)
		}
		out["["+key+"]"] = element
	}
	return out
}

func haveNames(list []any) bool {
	seen := map[string]bool{"": true}
	for _, element := range list {
		name := nameOf(element)
		if seen[name] {
			return false
		}
		seen[name] = true
	}
	return true
}

func nameOf(element any) string {
	object, _ := element.(map[string]any)
	name, _ := object["name"].(string)
	return name
}

// text is a value as JSON. A long one becomes a string with its beginning and its end.
func (d *differ) text(path string, value any) json.RawMessage {
	if value == nil {
		return nil
	}
	if d.secret && (strings.HasPrefix(path, "data") || strings.HasPrefix(path, "stringData")) {
		value = v1alpha1.HiddenValue
	}
	text, err := json.Marshal(value)
	if err != nil {
		return nil // it came as JSON
	}
	if len(text) > maxMessage {
		plain, is := value.(string)
		if !is {
			plain = string(text)
		}
		text, _ = json.Marshal(Truncated(plain))
	}
	return text
}
