package blueprint

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestACountDecodesOnlyTheInstancesThatHaveChanged(t *testing.T) {
	instances := make([]unstructured.Unstructured, 3)
	for i, uid := range []types.UID{"deleted", "same", "changed"} {
		instances[i].SetUID(uid)
		instances[i].SetResourceVersion("1")
	}
	var cache summaryCache
	before := cache.update(v1alpha1.ExportKey{}, instances)
	instances[2].SetResourceVersion("2")
	instances[2].Object["status"] = map[string]any{"state": string(v1alpha1.SummaryError)}
	after := cache.update(v1alpha1.ExportKey{}, instances[1:])
	if after[0] != before[1] {
		t.Error("an unchanged instance was decoded again")
	}
	if got := needsOf(after); got.instances != 2 || got.failed != 1 {
		t.Errorf("%d of %d have failed, want 1 of 2", got.failed, got.instances)
	}
}
