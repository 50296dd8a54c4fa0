package owners

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestADeletionOnlyConcernsItsWorkspaceNamespaceAndExport(t *testing.T) {
	g, export := newGraph(), v1alpha1.ExportKey{Name: "nets"}
	keys := []v1alpha1.InstanceKey{
		{Export: export, Cluster: "here", Namespace: "team"},
		{Export: export, Cluster: "there", Namespace: "team"},
		{Export: export, Cluster: "here", Namespace: "other"},
		{Export: export, Cluster: "here"},
		{Cluster: "here", Namespace: "team"},
	}
	for _, key := range keys {
		g.put(nodeID{uid: types.UID(key.String())}, dependent{key: key, owners: []metav1.OwnerReference{{UID: "owner"}}})
	}
	got := g.addSighting(sighting{owner: owner{cluster: "here", namespace: "team", uid: "owner"}, by: claimed{export: export}})
	if !slices.Equal(got, keys[:1]) {
		t.Errorf("it concerns %v, want %v", got, keys[:1])
	}
}
