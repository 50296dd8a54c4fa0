package operations

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestARequestNamesAWorkspaceByItsPathOrItsID(t *testing.T) {
	is := v1alpha1.RunObject{Cluster: "2dfnnfyq", Workspace: "root:org:team", Namespace: "default", Name: "db"}
	for wanted, fits := range map[v1alpha1.RunObject]bool{
		{Name: "db"}:                              true,
		{Name: "db", Cluster: "2dfnnfyq"}:         true,
		{Name: "db", Cluster: "root:org:team"}:    true,
		{Name: "db", Workspace: "root:org:team"}:  true,
		{Name: "db", Cluster: "root:org"}:         false,
		{Name: "db", Workspace: "root:org:other"}: false,
		{Name: "other", Cluster: "root:org:team"}: false,
	} {
		if got := isRequested(is, wanted); got != fits {
			t.Errorf("%+v fits: %t", wanted, got)
		}
	}
}
