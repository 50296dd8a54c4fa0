package engine

import (
	"maps"
	"reflect"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Drift is where an object differs from what krop applies. With the zero value, a server-side apply would change no value.
//
// Only the API server knows whether it would otherwise: it drops some zero values, rewrites quantities, and runs admission. So an
// object may have drift right after it was applied, and is up to date for as long as it has that same drift.
type Drift struct {
	// Hash covers the fields that differ, with their desired and their present values.
	Hash string
	// Taken says that another manager has written one of them.
	Taken bool
}

// DriftOf compares an object with what the manager has applied. Its managed fields say who has written a value last, and which
// maps and lists are merged by key: there, others may add what they like. All other values are compared as a whole.
func DriftOf(desired, live *unstructured.Unstructured, manager string) Drift {
	var found driftSearch
	fields := ownershipOf(live, manager)
	want := WithData(desired).Object
	for _, name := range slices.Sorted(maps.Keys(want)) {
		switch name {
		case "apiVersion", "kind", "status": // live was read in this version, and status has a subresource of its own
		case "metadata":
			metadata, _ := want[name].(map[string]any)
			present, _ := live.Object[name].(map[string]any)
			found.inMap(name, metadata, present, fields.field(name))
		default:
			found.in(name, want[name], live.Object[name], fields.field(name))
		}
	}
	if len(found.differences) == 0 {
		return Drift{}
	}
	return Drift{Hash: hashJSON(found.differences), Taken: found.taken}
}

// ownership is what managed fields say about one value.
type ownership struct {
	// own and others are the fields below it.
	own, others *fieldpath.Set
	// isOwn and isOthers say who owns the value itself.
	isOwn, isOthers bool
}

func ownershipOf(live *unstructured.Unstructured, manager string) ownership {
	all := ownership{own: &fieldpath.Set{}, others: &fieldpath.Set{}}
	for _, entry := range live.GetManagedFields() {
		switch {
		case entry.APIVersion != live.GetAPIVersion() || entry.Subresource == "status":
		case entry.Manager == manager:
			all.own = all.own.Union(fieldsOf(entry))
		default:
			all.others = all.others.Union(fieldsOf(entry))
		}
	}
	return all
}

// fieldsOf is empty for an entry that can't be read, as it is for API servers.
func fieldsOf(entry metav1.ManagedFieldsEntry) *fieldpath.Set {
	fields, _ := v1alpha1.OwnedFields(entry) // an entry that can't be read owns nothing
	return fields
}

func (o ownership) field(name string) ownership {
	return o.below(fieldpath.PathElement{FieldName: &name})
}

func (o ownership) below(step fieldpath.PathElement) ownership {
	return ownership{
		own: o.own.WithPrefix(step), others: o.others.WithPrefix(step), isOwn: o.own.Members.Has(step), isOthers: o.others.Members.Has(step),
	}
}

// isMerged says whether parts of the value have owners of their own.
func (o ownership) isMerged() bool { return !o.own.Empty() || !o.others.Empty() }

type driftSearch struct {
	differences []string
	taken       bool
}

func (d *driftSearch) in(path string, desired, live any, fields ownership) {
	wantMap, isMap := desired.(map[string]any)
	haveMap, _ := live.(map[string]any)
	wantList, isList := desired.([]any)
	haveList, _ := live.([]any)
	switch merged := fields.isMerged(); {
	case reflect.DeepEqual(desired, live):
	case merged && isMap && haveMap != nil:
		d.inMap(path, wantMap, haveMap, fields)
	case merged && isList && d.inList(path, wantList, haveList, fields):
	case !merged && fields.isOwn && live != nil && hasKeys(haveMap, wantMap) && holds(desired, live, false): // it only has defaults
	default:
		d.differences = append(d.differences, path, hashJSON(desired), hashJSON(live))
		d.taken = d.taken || fields.isOthers && !fields.isOwn
	}
}

// hasKeys matters since a manager still owns a map from which others have removed all keys.
func hasKeys(live, desired map[string]any) bool {
	for key := range desired {
		if _, has := live[key]; !has {
			return false
		}
	}
	return true
}

func (d *driftSearch) inMap(path string, desired, live map[string]any, fields ownership) {
	for _, key := range slices.Sorted(maps.Keys(desired)) {
		d.in(path+"."+key, desired[key], live[key], fields.field(key))
	}
}

// inList compares the elements of a merged list. It returns false unless the manager owns all of them, and they are in order.
func (d *driftSearch) inList(path string, desired, live []any, fields ownership) bool {
	owned := slices.Collect(fields.own.Members.All())
	for i, element := range desired {
		keys := slices.DeleteFunc(slices.Clone(owned), func(key fieldpath.PathElement) bool { return !isNamedBy(element, key) })
		if len(keys) != 1 {
			return false
		}
		at := slices.IndexFunc(live, func(present any) bool { return isNamedBy(present, keys[0]) })
		if at < 0 {
			return false
		}
		d.in(path+"."+strconv.Itoa(i), element, live[at], fields.below(keys[0]))
		live = live[at+1:]
	}
	return true
}

func isNamedBy(element any, key fieldpath.PathElement) bool {
	if key.Value != nil {
		return value.Equals(*key.Value, value.NewValueInterface(element))
	}
	return key.Key != nil && hasKey(element, key)
}
