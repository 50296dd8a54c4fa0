package gc

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/deletion"
)

func TestTheClaimsOfAnOperatorsStatefulSetAreOrphans(t *testing.T) {
	s := newStepped(t)
	servers := schema.GroupVersionResource{Group: "example.org", Version: "v1", Resource: "servers"}
	server := s.addObject(servers, "default", "shop")
	server.SetGroupVersionKind(servers.GroupVersion().WithKind("Server"))
	for _, name := range []string{"own", "owning", "other"} {
		set := s.addObject(workloads.StatefulSets, "default", name)
		set.Object["spec"] = map[string]any{"volumeClaimTemplates": []any{map[string]any{"metadata": map[string]any{"name": "data"}}}}
		claim, owners := s.addObject(volumeClaims, "default", "data-"+name+"-0"), []metav1.OwnerReference{*metav1.NewControllerRef(server, server.GroupVersionKind())}
		if name != "other" {
			set.SetOwnerReferences(owners)
		}
		if name == "owning" {
			claim.SetOwnerReferences(owners)
		}
	}
	key := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: servers.GroupResource(), Namespace: "default", Name: "shop"}
	child := deletion.Child{ObjectKey: key, Instance: steppedKey, InstanceUID: "gone"}
	s.must(s.Neighbours().RecordClaims(t.Context(), child, server))

	s.wantOrphan("data-own-0", v1alpha1.CauseStatefulSetDeleted, v1alpha1.KeptData)
	s.wantOrphan("data-owning-0", "", "")
	s.wantOrphan("data-other-0", "", "")
	if got := s.Neighbours().LeftClaims(child); len(got) != 1 || got[0].UID != "gone" {
		t.Errorf("a new object of that name would get the claims of %v", got)
	}
	if needing, err := s.Neighbours().SetsWithLeftClaims(t.Context(), child); err != nil || len(needing) != 1 || needing[0] != key {
		t.Errorf("the Secrets are needed by %v, %v", needing, err)
	}
}
