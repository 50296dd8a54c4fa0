package deletion_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestWhatStaysKeepsItsContainersAndItsSecrets(t *testing.T) {
	row := func(id, resource, namespace string, data v1alpha1.DataMark) v1alpha1.ComposedResource {
		return v1alpha1.ComposedResource{ID: id, Target: v1alpha1.TargetHost, APIVersion: "v1", Resource: resource, Namespace: namespace, Name: id, HoldsData: data}
	}
	node := func(id v1alpha1.NodeID, resource string, reads ...v1alpha1.NodeID) engine.Node {
		return engine.Node{ID: id, Target: v1alpha1.TargetHost, GVR: schema.GroupVersionResource{Version: "v1", Resource: resource}, DependsOn: reads}
	}
	needs := deletion.NeedsOf(&engine.Program{Nodes: []engine.Node{
		node("source", "secrets"), node("login", "secrets", "source"), node("disk", "persistentvolumeclaims", "login"),
	}})
	login, disk := row("login", "secrets", "keys", v1alpha1.DataNone), row("disk", "persistentvolumeclaims", "data", v1alpha1.DataHeld)
	keys, data := row("keys", "namespaces", "", v1alpha1.DataHeld), row("data", "namespaces", "", v1alpha1.DataHeld)
	goes := deletion.Facts{Cause: v1alpha1.CauseInstanceDeleted}
	released := deletion.Facts{Cause: v1alpha1.CauseInstanceDeleted, Policy: v1alpha1.DeletionRetain}
	gone := deletion.Staying(disk)
	gone.Gone = true

	type staying struct{ data, login, keys bool }
	for name, c := range map[string]struct {
		member deletion.Member
		others []v1alpha1.ObjectKey
		want   staying
	}{
		"deleted data":             {member: deletion.Member{Row: disk, Facts: goes}},
		"an orphan":                {member: deletion.Staying(disk), want: staying{true, true, true}},
		"an orphan that is gone":   {member: gone},
		"wanted data":              {member: deletion.Member{Row: disk}, want: staying{data: true}},
		"released data":            {member: deletion.Member{Row: disk, Facts: released}, want: staying{data: true}},
		"data that is not listed":  {others: []v1alpha1.ObjectKey{disk.Key()}, want: staying{true, true, true}},
		"a part of a nested child": {member: deletion.Member{Facts: released, Parts: []v1alpha1.ObjectKey{disk.Key()}}, want: staying{data: true}},
	} {
		family := deletion.Family{Needs: needs, Members: []deletion.Member{c.member, {Row: login, Facts: goes}}, Others: c.others}
		stays := func(child v1alpha1.ComposedResource) bool {
			return !deletion.Decide(family.Complete(child, goes)).Removes()
		}
		if got := (staying{stays(data), stays(login), stays(keys)}); got != c.want {
			t.Errorf("beside %s, these stay: %+v, want %+v", name, got, c.want)
		}
	}
}
