package compose

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// Some fields that a template lacks are left to others: the external ones, and the replicas of a workload. Without that, the API server
// would remove the number when a template stops setting it, and an autoscaler would begin with one Pod.

var replicasField = engine.FieldPath{"spec", "replicas"}

// keptReplicas is the number that the child keeps although its template has none; 0 otherwise. No autoscaler wakes a workload without
// Pods, so that gets the default.
func (a attempt) keptReplicas(live *unstructured.Unstructured) int64 {
	planned, _, _ := unstructured.NestedFieldNoCopy(a.child.Object.Object, replicasField...)
	if planned != nil || !readiness.IsWorkload(a.node.GVK.GroupKind()) {
		return 0
	}
	replicas, _, _ := unstructured.NestedInt64(live.Object, replicasField...)
	return replicas
}

// leftToOthers is the node with all those fields as external ones.
func (a attempt) leftToOthers(live *unstructured.Unstructured) *engine.Node {
	if a.keptReplicas(live) == 0 {
		return a.node.Node
	}
	return &engine.Node{ExternalFields: append(slices.Clip(a.node.ExternalFields), replicasField)}
}

// givenUp are those of the fields that krop owns; nil if there are none.
func (a attempt) givenUp(live *unstructured.Unstructured) *fieldpath.Set {
	return a.leftToOthers(live).OwnedExternal(a.child.Object, live)
}

// spared are those that anybody owns; nil if there are none.
func (a attempt) spared(live *unstructured.Unstructured, manager string) *fieldpath.Set {
	node := a.leftToOthers(live)
	if len(node.ExternalFields) == 0 {
		return nil
	}
	entries := live.GetManagedFields()
	for i := range entries {
		entries[i].Manager = manager
	}
	asOwn := &unstructured.Unstructured{}
	asOwn.SetManagedFields(entries)
	return node.OwnedExternal(a.child.Object, asOwn)
}

// withKeptValues is the child with the present values of those fields, for a dry run. That can't give them up.
func (a attempt) withKeptValues(live *unstructured.Unstructured) *unstructured.Unstructured {
	out := a.node.WithExternal(a.child.Object, live)
	if replicas := a.keptReplicas(live); replicas > 0 {
		out = out.DeepCopy()
		_ = unstructured.SetNestedField(out.Object, replicas, replicasField...) // the API server rejects a spec of another type
	}
	return out
}
