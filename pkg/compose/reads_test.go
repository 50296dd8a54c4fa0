package compose_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const manyParts = 70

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

func TestManyChildrenTakeOneRead(t *testing.T) {
	f := withManyChildren(t)
	result := f.apply()
	if calls := f.consumerProxy.Seen(); len(calls) != 1 || len(result.Seen) != manyParts {
		t.Errorf("%d children were seen, by %v", len(result.Seen), calls)
	}
}

func TestAChildThatAListLacksIsRead(t *testing.T) {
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

func TestChildrenAreReadIfTheirListFails(t *testing.T) {
	f := withManyChildren(t)
	f.consumerProxy.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		isList := strings.HasSuffix(r.URL.Path, "/configmaps")
		if isList {
			w.WriteHeader(http.StatusForbidden)
		}
		return isList
	})
	result, calls := f.apply(), f.consumerProxy.Seen()
	writes := slices.ContainsFunc(calls, func(call string) bool { return !strings.HasPrefix(call, http.MethodGet) })
	if writes || len(result.Seen) != manyParts {
		t.Errorf("%d children were seen, by %v", len(result.Seen), calls)
	}
}
