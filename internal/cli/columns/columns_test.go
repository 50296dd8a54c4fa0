package columns

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func withSpec(name string, spec map[string]any) unstructured.Unstructured {
	return unstructured.Unstructured{Object: map[string]any{"metadata": map[string]any{"name": name}, "spec": spec}}
}

func TestColumnsTakeThePathsOfKubectlAndKeepTextsInTheirCells(t *testing.T) {
	all, err := Parse(`NAME:metadata.name,IMAGE:{.spec.image},PORTS:.spec.ports[*],TEAM:.spec.example\.org/team`)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	err = Print(&out, all, []unstructured.Unstructured{
		withSpec("shop", map[string]any{"image": "web:1", "ports": []any{int64(80), int64(443)}, "example.org/team": "sales"}),
		withSpec("odd", map[string]any{"image": "a\tb\nc", "ports": "no list", "example.org/team": nil}),
	}, true)
	const want = `NAME   IMAGE     PORTS    TEAM
shop   web:1     80,443   sales
odd    a\tb\nc   <none>   <none>
`
	if diff := cmp.Diff(want, out.String()); diff != "" || err != nil {
		t.Error(diff, err)
	}
}

func TestMistypedColumnsAreRejected(t *testing.T) {
	for _, spec := range []string{"", "NAME", "NAME:", "NAME:.metadata.name,", "PORT:.spec.ports[0"} {
		if _, err := Parse(spec); err == nil {
			t.Errorf("%q is accepted", spec)
		}
	}
}

func TestNumbersAreSortedByTheirValues(t *testing.T) {
	objects := []unstructured.Unstructured{
		withSpec("text", map[string]any{"size": "1"}), withSpec("ten", map[string]any{"size": int64(10)}),
		withSpec("fraction", map[string]any{"size": 9.5}), withSpec("nine", map[string]any{"size": int64(9)}), withSpec("none", nil),
	}
	path, err := ParsePath(".spec.size")
	if err != nil {
		t.Fatal(err)
	}
	path.Sort(objects)
	var names []string
	for _, object := range objects {
		names = append(names, object.GetName())
	}
	if diff := cmp.Diff([]string{"none", "nine", "fraction", "ten", "text"}, names); diff != "" {
		t.Error(diff)
	}
}
