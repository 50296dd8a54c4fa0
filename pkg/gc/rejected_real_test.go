package gc_test

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/gc"
)

func TestAChildWhoseNameTurnsOutInvalidIsExplainedWithItsField(t *testing.T) {
	w := newWorld(t)
	w.publish(w.compile(serverNode + `
  - id: named
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${server.status.endpoint}"}}
`))
	w.controller(gc.InstanceConfig{})
	w.create("db", plainSpec())
	w.become("db", "Not Valid")
	eventually(t, "the child has failed", func() bool { row, _ := w.row("db", "named"); return row.State == v1alpha1.StateFailed })

	seen := must(graph.Of(w.get("db"), graph.Options{}))(t)
	for _, node := range seen.Nodes {
		if (node.Health == graph.Unhealthy) != (node.ResourceID == "named") {
			t.Errorf("%s is %+v", node.ResourceID, node)
		}
	}
	var told strings.Builder
	if err := seen.Explain(graph.Commands{Krop: "krop", ExportOf: func(graph.Instance) string { return "" }}).Write(&told); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"named", "Not Valid", "metadata.name", "kubectl edit database/db -n " + w.namespace} {
		if !strings.Contains(told.String(), want) {
			t.Errorf("want %q in:\n%s", want, &told)
		}
	}
}
