package compose_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func withManyChildren(t *testing.T) *fixture {
	f := newFixture(t, only(`
  - id: part
    forEach: [{i: "${lists.range(70)}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "p${string(i)}", namespace: CONSUMER}, data: {x: x}}
`), map[string]any{})
	f.write()
	f.consumerProxy.Seen()
	return f
}

func TestEachOfManyChildrenIsRepaired(t *testing.T) {
	f := withManyChildren(t)
	client, before := f.client.CoreV1().ConfigMaps(f.consumerNamespace), rows(t, f.store.get())["part"]
	for i, patch := range []string{`{"metadata":{"labels":{"` + v1alpha1.LabelInstanceUID + `":null}}}`, `{"data":{"x":"drift"}}`} {
		if _, err := client.Patch(t.Context(), before[i].Name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := client.Delete(t.Context(), before[2].Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	for i, row := range rows(t, f.apply().Instance)["part"][:3] {
		live, err := client.Get(t.Context(), row.Name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		isSame := live.UID == before[i].UID
		if live.UID != row.UID || isSame != (i != 2) || live.Data["x"] != "x" || live.Labels[v1alpha1.LabelInstanceUID] == "" {
			t.Errorf("the row %+v has become %+v, of %+v", before[i], row, live)
		}
	}
}
