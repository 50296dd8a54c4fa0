package compose

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// held are the fields of an existing child whose live values win over the plan: the external ones, the sizes in claim templates, and
// replicas that the template lacks. The API server would remove that number, and an autoscaler would begin with one Pod.
func (a attempt) held(live *unstructured.Unstructured) engine.HeldFields {
	held := append(a.node.Held(), volumes.HeldSizes(a.child.Key, a.child.Object, live)...)
	if a.keptReplicas(live) > 0 {
		held = append(held, engine.HeldField{Path: workloads.ReplicasPath, IsGivenUp: true})
	}
	return held
}

// keptReplicas is the number that the child keeps although its template has none; 0 otherwise. No autoscaler wakes a workload without
// Pods, so that gets the default.
func (a attempt) keptReplicas(live *unstructured.Unstructured) int64 {
	planned, _, _ := unstructured.NestedFieldNoCopy(a.child.Object.Object, workloads.ReplicasPath...)
	if replicas, isSet := workloads.Of(live).Replicas(); isSet && planned == nil {
		return replicas
	}
	return 0
}

// givenUp are those of the fields for others that krop owns; nil if there are none.
func (a attempt) givenUp(live *unstructured.Unstructured) *fieldpath.Set {
	return a.held(live).Owned(a.child.Object, live)
}

// spared are those that anybody owns; nil if there are none.
func (a attempt) spared(live *unstructured.Unstructured, manager string) *fieldpath.Set {
	held := a.held(live)
	if len(held.GivenUp()) == 0 {
		return nil
	}
	entries := live.GetManagedFields()
	for i := range entries {
		entries[i].Manager = manager
	}
	asOwn := &unstructured.Unstructured{}
	asOwn.SetManagedFields(entries)
	return held.Owned(a.child.Object, asOwn)
}

// withKeptValues is the child with the present values of all held fields, for a dry run. That can't give them up.
func (a attempt) withKeptValues(live *unstructured.Unstructured) *unstructured.Unstructured {
	out := a.held(live).Kept(a.child.Object, live)
	if replicas := a.keptReplicas(live); replicas > 0 { // Kept adds no field that the template lacks
		out = out.DeepCopy()
		_ = unstructured.SetNestedField(out.Object, replicas, workloads.ReplicasPath...) // the API server rejects a spec of another type
	}
	return out
}
