package graph_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/tools/txtar"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/golden"
)

// now is when the instances of the golden files are looked at.
var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// outputs are what is made of an instance. A golden file has those that it is about.
var outputs = map[string]func(*graph.Graph, *bytes.Buffer) error{
	"graph": func(g *graph.Graph, out *bytes.Buffer) error {
		text, err := yaml.Marshal(g)
		out.Write(text)
		return err
	},
	"table": func(g *graph.Graph, out *bytes.Buffer) error {
		return (&graph.Table{Now: now}).Write(out, []*graph.Graph{g})
	},
	"wide": func(g *graph.Graph, out *bytes.Buffer) error {
		return (&graph.Table{Now: now, Wide: true}).Write(out, []*graph.Graph{g})
	},
	"mermaid": func(g *graph.Graph, out *bytes.Buffer) error { return g.WriteMermaid(out) },
	"dot":     func(g *graph.Graph, out *bytes.Buffer) error { return g.WriteDOT(out) },
	"why": func(g *graph.Graph, out *bytes.Buffer) error {
		return g.Explain(graph.Commands{Krop: "krop", ExportOf: func(of graph.Instance) string {
			return "root:provider:" + strings.ToLower(of.Kind) + "s.db.example.org"
		}}).Write(out)
	},
}

// TestGraphs reads testdata/*.txt: an instance, other objects that its user may see, and what is made of them.
func TestGraphs(t *testing.T) {
	golden.Run(t, "testdata/*.txt", func(t *testing.T, archive *txtar.Archive) {
		g := graphIn(t, archive)
		for i, file := range archive.Files {
			write, is := outputs[file.Name]
			if !is {
				continue
			}
			var got bytes.Buffer
			if err := write(g, &got); err != nil {
				t.Fatal(err)
			}
			golden.Check(t, file.Name, &archive.Files[i].Data, got.String())
		}
	})
}

func graphIn(t *testing.T, archive *txtar.Archive) *graph.Graph {
	t.Helper()
	read := func(name string, into any) {
		for _, file := range archive.Files {
			if file.Name == name {
				if err := yaml.Unmarshal(file.Data, into); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	instance, known := map[string]any{}, []map[string]any{}
	read("instance", &instance)
	read("known", &known)
	objects := graph.Objects{}
	for _, content := range known {
		object := &unstructured.Unstructured{Object: content}
		objects[v1alpha1.ObjectKey{
			Target:        v1alpha1.TargetConsumer,
			GroupResource: schema.GroupResource{Group: object.GroupVersionKind().Group, Resource: strings.ToLower(object.GetKind()) + "s"},
			Namespace:     object.GetNamespace(), Name: object.GetName(),
		}] = object
	}
	g, err := graph.Of(&unstructured.Unstructured{Object: instance}, graph.Options{Resource: "databases", Known: objects})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// Whoever reads the graph finds nodes by their ids.
func TestNodesHaveIDsOfTheirOwn(t *testing.T) {
	rows := []any{}
	for _, name := range []string{"a", "b", "c"} {
		rows = append(rows, map[string]any{"id": "login", "target": "consumer", "apiVersion": "v1", "kind": "ConfigMap", "resource": "configmaps", "name": name, "state": "Ready"})
	}
	g, err := graph.Of(&unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"composition": map[string]any{"resources": rows}}}}, graph.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, node := range g.Nodes {
		ids = append(ids, node.ID)
	}
	if slices.Sort(ids); len(slices.Compact(ids)) != 3 {
		t.Errorf("ids: %v", ids)
	}
}
