package unread

import (
	"encoding/json"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// Change has two versions of a child.
type Change struct{ Before, After *unstructured.Unstructured }

// IsUnread says whether only the status has changed, and a ready instance of the program is the same with either version.
func (c Change) IsUnread(program *engine.Program) bool {
	kind := c.After.GroupVersionKind()
	if !hasPlainChildren(program, kind) {
		return false
	}
	if engine.IsInstance(c.Before) || engine.IsInstance(c.After) { // a parent reads their inventories
		return false
	}
	return !slices.ContainsFunc(program.Graph.FieldsRead(kind), c.touches) && c.isOnlyOfStatus() && c.isJudgedAlike()
}

// hasPlainChildren says whether the program has children of a kind, and nothing takes them as a whole. Functions do, and so do the checks of
// reserved names and the record of a run.
func hasPlainChildren(program *engine.Program, kind schema.GroupVersionKind) (has bool) {
	for i := range program.Nodes {
		node := &program.Nodes[i]
		if node.Guarded {
			return false
		}
		if node.GVK != kind || node.External {
			continue
		}
		if node.Managed || node.UpdatePolicy.Replaces() {
			return false
		}
		has = true
	}
	return has && program.Pipeline == nil
}

// touches says whether the value at a path differs. So does a missing one, if the path ends at another field: has() can tell.
func (c Change) touches(path []string) bool {
	before, had, errBefore := unstructured.NestedFieldNoCopy(c.Before.Object, path...)
	after, has, errAfter := unstructured.NestedFieldNoCopy(c.After.Object, path...)
	if errBefore != nil || errAfter != nil || had != has {
		return true
	}
	return !reflect.DeepEqual(before, after) || !slices.Equal(typesAlong(c.Before, path), typesAlong(c.After, path))
}

// typesAlong has the type of each field of a path that exists; nil for a null.
func typesAlong(object *unstructured.Unstructured, path []string) (found []reflect.Type) {
	for i := range path {
		if value, exists, _ := unstructured.NestedFieldNoCopy(object.Object, path[:i+1]...); exists {
			found = append(found, reflect.TypeOf(value))
		}
	}
	return found
}

func (c Change) isOnlyOfStatus() bool {
	return c.touches([]string{"status"}) && reflect.DeepEqual(withoutStatus(c.Before), withoutStatus(c.After))
}

// withoutStatus also lacks what an API server changes with a status. Without the subresource, that includes the generation.
func withoutStatus(object *unstructured.Unstructured) *unstructured.Unstructured {
	rest := object.DeepCopy()
	delete(rest.Object, "status")
	rest.SetResourceVersion("")
	rest.SetGeneration(0)
	rest.SetManagedFields(slices.DeleteFunc(rest.GetManagedFields(), isStatusOfOthers))
	return rest
}

func isStatusOfOthers(entry metav1.ManagedFieldsEntry) bool {
	if entry.FieldsV1 == nil || v1alpha1.InstanceOfManager(entry.Manager) != "" {
		return false
	}
	var fields map[string]json.RawMessage
	err := json.NewDecoder(entry.FieldsV1.GetRawReader()).Decode(&fields)
	return err == nil && len(fields) == 1 && fields["f:status"] != nil
}

// isJudgedAlike compares what krop itself makes of a status, for each way in which a node can ask.
func (c Change) isJudgedAlike() bool {
	if c.changesConditions() { // rows quote them, also for a ready child
		return false
	}
	if readiness.LastRunOf(c.Before) != readiness.LastRunOf(c.After) {
		return false
	}
	kind := c.After.GroupVersionKind()
	for _, known := range slices.Compact([]*knownkinds.Row{nil, knownkinds.Find(kind), knownkinds.Find(kind, v1alpha1.CategoryManaged)}) {
		for _, opinion := range []readiness.Opinion{readiness.NoOpinion, readiness.SaysReady, readiness.SaysNotReady} {
			before := readiness.Of(readiness.Input{Object: c.Before, Known: known, ReadyWhen: opinion})
			after := readiness.Of(readiness.Input{Object: c.After, Known: known, ReadyWhen: opinion})
			if before != after {
				return false
			}
		}
	}
	isAlike := func(judge func(*unstructured.Unstructured) bool) bool { return judge(c.Before) == judge(c.After) }
	changesSelectors := workloads.Is(kind.GroupKind()) && !isAlike(workloads.HasMostlyNewPods)
	return isAlike(workloads.IsRollingOut) && isAlike(workloads.IsReplacingPods) && !changesSelectors
}

func (c Change) changesConditions() bool {
	before, _, _ := unstructured.NestedFieldNoCopy(c.Before.Object, "status", "conditions")
	after, _, _ := unstructured.NestedFieldNoCopy(c.After.Object, "status", "conditions")
	return !reflect.DeepEqual(before, after)
}
