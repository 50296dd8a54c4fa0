package plane_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
)

// hiding leaves out the objects whose names begin with a prefix.
func hiding(selector labels.Selector, prefix string, limit int) plane.ListOptions {
	return plane.ListOptions{Labels: selector, Limit: limit, Hides: func(object metav1.Object) bool { return strings.HasPrefix(object.GetName(), prefix) }}
}

func TestHiddenObjectsCountTowardsNoBound(t *testing.T) {
	set, proxy, ns := workspaces(t)
	p := planeFor(t, set, v1alpha1.TargetProvider)
	create := func(name, text string) {
		if _, err := p.Create(t.Context(), configMaps, labelled(ns, name, map[string]string{"test": "yes"}, map[string]any{"text": text}), write); err != nil {
			t.Fatal(err)
		}
	}
	for i := range budget.SelectedBytes.Default>>20 + 1 {
		create(fmt.Sprintf("large-%d", i), strings.Repeat("x", 1<<20-1<<10))
	}
	create("small-1", "one")
	create("small-2", "two")
	all := labels.SelectorFromSet(labels.Set{"test": "yes"})

	proxy.Seen()
	got, err := p.List(t.Context(), configMaps, ns, hiding(all, "large", 2))
	if err != nil || !slices.Equal(namesOf(got), []string{ns + "/small-1", ns + "/small-2"}) {
		t.Fatalf("got %v, %v", namesOf(got), err)
	}
	if got[0].GetKind() != "ConfigMap" || dataOf(t, got[0])["text"] != "one" {
		t.Errorf("not the whole object: %v", got[0])
	}
	if seen := proxy.Seen(); len(seen) != 1 {
		t.Errorf("want one request, got %v", seen)
	}
	for bound, test := range map[*budget.Bound]struct {
		hidden string
		limit  int
	}{budget.SelectedObjects: {"large", 1}, budget.SelectedBytes: {"small", 100}} {
		_, err := p.List(t.Context(), configMaps, ns, hiding(all, test.hidden, test.limit))
		if over := (*budget.Over)(nil); !errors.As(err, &over) || over.Bound != bound {
			t.Errorf("got %v, want the bound %s for visible objects", err, bound.Name)
		}
	}
}

func TestAListThatHidesObjectsIsWholeOrFails(t *testing.T) {
	const (
		head    = `{"apiVersion": "v1", "kind": "ConfigMapList", "metadata": {"resourceVersion": "1"}, "items": `
		visible = `{"metadata": {"name": "a"}}`
		hidden  = `{"metadata": {"name": "hidden"}, "Metadata": {"name": "b"}}`
		first   = `{"apiVersion": "v1", "items": [` + hidden + `], "kind": "ConfigMapList", "metadata": {"resourceVersion": "1", "continue": "2"}}`
	)
	set, proxy, ns := workspaces(t)
	p := planeFor(t, set, v1alpha1.TargetProvider)
	for name, test := range map[string]struct {
		second string
		want   []string
		fails  bool
	}{
		"after a hidden page":       {second: head + `[` + hidden + `, ` + visible + `]}`, want: []string{"/a"}},
		"null for no items":         {second: head + `null}`},
		"empty":                     {fails: true},
		"broken off in an item":     {second: head + `[{"metadata": {"na`, fails: true},
		"broken off after an item":  {second: head + `[` + visible, fails: true},
		"broken off after the list": {second: head + `[` + visible + `]`, fails: true},
		"no resource version":       {second: `{"apiVersion": "v1", "kind": "ConfigMapList", "items": []}`, fails: true},
	} {
		proxy.Fail(func(w http.ResponseWriter, request *http.Request) bool {
			_, _ = w.Write([]byte(map[string]string{"": first, "2": test.second}[request.URL.Query().Get("continue")]))
			return true
		})
		got, err := p.List(t.Context(), configMaps, ns, hiding(labels.Everything(), "hidden", 10))
		if (err != nil) != test.fails || !slices.Equal(namesOf(got), test.want) {
			t.Errorf("%s: got %v, %v", name, namesOf(got), err)
		}
	}
}
