package graph_test

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func wantExplained(t *testing.T, g *graph.Graph, want string) {
	t.Helper()
	var out strings.Builder
	if err := g.Explain(graph.Commands{Krop: "krop", ExportOf: func(graph.Instance) string { return "" }}).Write(&out); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Errorf("want %q in:\n%s", want, &out)
	}
}

func TestAdviceNamesWhereABadValueComesFrom(t *testing.T) {
	for _, test := range []struct{ expression, field, want string }{
		{"int(net.status.range)", "", "reads status.range of Net one. Correct that object: kubectl edit net/one"},
		{"1 +\nint(net.status.range)", "", "kubectl edit net/one"},
		{"int(far.data.net)", "", "reads data.net of the provider's ConfigMap x. Only the provider"},
		{"int(schema.spec.net)", "spec.net", "Correct spec.net: kubectl edit app/web"},
		{"net.spec.size / schema.spec.part", "spec.part", "reads spec.size of Net one. If that is right, correct spec.part"},
		{"int(item)", "", "of Net one and data.net of the provider's ConfigMap x."},
		{"int(map.data.n) > 0", "", `reads ConfigMap of resource "map". Look at the value.`},
		{"", "", "from the instance, or from spec.size, status.range of Net one"},
	} {
		failed := graph.Node{ID: "map", ResourceID: "map", Plane: v1alpha1.TargetConsumer, Kind: "ConfigMap", State: v1alpha1.StateFailed, Health: graph.Unhealthy, Message: "bad"}
		if test.expression != "" {
			failed = failed.WithDetails(v1alpha1.ReasonExpressionFailed, v1alpha1.RowDetails{Expression: test.expression, Fields: strings.Fields(test.field)})
		}
		wantExplained(t, &graph.Graph{
			Instance: graph.Instance{Kind: "App", Name: "web", Ready: metav1.ConditionFalse},
			Nodes: []graph.Node{
				{ID: "net", ResourceID: "net", Plane: v1alpha1.TargetConsumer, Kind: "Net", Name: "one", External: true, Health: graph.Healthy},
				{ID: "far", ResourceID: "far", Plane: v1alpha1.TargetProvider, Kind: "ConfigMap", Name: "x", Health: graph.Healthy},
				failed,
			},
			Edges: []graph.Edge{{From: "net", To: "map", Label: "spec.size, status.range"}, {From: "far", To: "map", Label: "data.net"}},
		}, test.want)
	}
}

func TestATakenNameIsNotBlamedOnWhatTheChildReads(t *testing.T) {
	wantExplained(t, &graph.Graph{
		Instance: graph.Instance{Kind: "App", Name: "web", Ready: metav1.ConditionFalse},
		Nodes: []graph.Node{
			{ID: "net", ResourceID: "net", Kind: "Net", Health: graph.Healthy},
			{ID: "map", ResourceID: "map", Kind: "ConfigMap", State: v1alpha1.StateFailed, Health: graph.Unhealthy, Reason: v1alpha1.ReasonNameTaken, Message: "taken"},
		},
		Edges: []graph.Edge{{From: "net", To: "map"}},
	}, "If the instance is the cause")
}

func TestAProducedResourceFollowsWhatThePipelineReads(t *testing.T) {
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	if err := yaml.Unmarshal([]byte(`{spec: {pipeline: {reads: [sizes], steps: [{credentials: {api: token}}]}, resources: [
  {id: sizes, externalRef: {kind: ConfigMap}}, {id: token, externalRef: {kind: Secret}}, {id: servers, produced: {kind: StatefulSet, after: [sizes]}}]}}`), blueprint); err != nil {
		t.Fatal(err)
	}
	g, err := graph.OfBlueprint(blueprint, nil)
	if err != nil {
		t.Fatal(err)
	}
	if want := []graph.Edge{{From: "sizes", To: "servers"}, {From: "token", To: "servers"}}; !slices.Equal(g.Edges, want) || g.Nodes[2].Kind != "StatefulSet" {
		t.Errorf("%+v", g)
	}
}

func TestABlueprintIsExplainedByItsConditions(t *testing.T) {
	const ready = `{type: Ready, status: "True"}, `
	for _, c := range []struct{ conditions, want string }{
		{``, "rgd/apps is not ready. krop has not looked at it yet"},
		{ready + `{type: Serving, status: Unknown}, {type: Stalled, status: "False"}`, "rgd/apps is ready."},
		{ready + `{type: InstancesHealthy, status: "False", message: failed}`, "krop consumers rgd/apps"},
		{ready + `{type: InstancesHealthy, status: "False", reason: FunctionUnavailable}`, "kubectl get functions -o wide"},
		{ready + `{type: InstancesHealthy, status: "False", reason: FunctionUnavailable}, {type: RolledOut, status: Unknown, reason: ` + v1alpha1.ReasonRolloutProgressing + `}`,
			"kubectl get functions -o wide"},
		{ready + `{type: InstancesHealthy, status: "False", message: failed}, {type: RolledOut, status: "False", reason: RolloutStopped, message: stopped}`,
			"is ready, but: stopped failed If only one consumer is to blame, raise spec.rollout.maxFailedConsumers and run krop rollout restart. Otherwise correct the blueprint, or return to the last revision: krop rollback rgd/apps"},
		{`{type: Compiled, status: "False", message: typo}, {type: Ready, status: "False", reason: CompileFailed, message: typo}`, "is not ready. typo Correct the blueprint"},
		{ready + `{type: Compiled, status: "False", reason: CompileFailed}, {type: HostsReady, status: "False", reason: HostNotReady}`, "kubectl get hosts"},
		{`{type: Ready, status: "False", reason: Paused, message: anything}`, "kubectl annotate rgd/apps krop.opendefense.cloud/paused-"},
	} {
		blueprint := &v1alpha1.ResourceGraphDefinition{}
		err := yaml.Unmarshal([]byte(`{metadata: {name: apps, annotations: {krop.opendefense.cloud/paused: "true"}}, status: {conditions: [`+c.conditions+`]},
  spec: {resources: [{id: map, template: {kind: ConfigMap, metadata: {labels: "${schema.metadata.labels}"}}}]}}`), blueprint)
		if err != nil {
			t.Fatal(err)
		}
		g, err := graph.OfBlueprint(blueprint, nil)
		if err != nil {
			t.Fatal(err)
		}
		wantExplained(t, g, c.want)
	}
}

func TestAChildThatIsDeletedDuringAnOutageIsNamed(t *testing.T) {
	for _, intact := range []string{"a", "abcdefg"} { // the second are folded
		row := func(name, uid string) any {
			return map[string]any{
				"id": "front", "target": "consumer", "apiVersion": "v1", "kind": "Secret", "resource": "secrets", "name": name, "uid": uid,
				"state": "Failed", "reason": v1alpha1.ReasonFunctionUnavailable, "message": "no answer",
			}
		}
		rows := []any{row("gone", "")}
		for _, name := range strings.Split(intact, "") {
			rows = append(rows, row(name, name))
		}
		g, err := graph.Of(&unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"composition": map[string]any{"resources": rows}}}}, graph.Options{})
		if err != nil {
			t.Fatal(err)
		}
		wantExplained(t, g, "Missing until the pipeline works again: Secret gone Children that exist")
		var tree strings.Builder
		if err := new(graph.Table).Write(&tree, []*graph.Graph{g}); err != nil || strings.Count(tree.String(), "Failed, Missing") != 1 {
			t.Errorf("%v:\n%s", err, &tree)
		}
	}
}

func TestAdviceGoesByReasons(t *testing.T) {
	for status, want := range map[string]string{
		`{conditions: [{type: Ready, status: "False", message: anything}, {type: Synced, status: "False", reason: FunctionUnavailable}]}`: "The children stay as they are, and krop tries again",
		`{composition: {resources: [{id: a, target: host, name: a, state: Failed, reason: HostGivenUp, message: anything}]}}`:             "This host will not come back",
		`{composition: {resources: [{id: a, target: host, name: a, state: Unhealthy, message: the job has given up}]}}`:                   "Tell the provider the name",
	} {
		instance := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte("{kind: App, status: "+status+"}"), instance); err != nil {
			t.Fatal(err)
		}
		g, err := graph.Of(instance, graph.Options{})
		if err != nil {
			t.Fatal(err)
		}
		wantExplained(t, g, want)
	}
}

func TestTheTreeOfABlueprintShowsItsPipeline(t *testing.T) {
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	if err := yaml.Unmarshal([]byte(`{spec: {resources: [{id: servers, produced: {kind: StatefulSet}}],
  pipeline: {steps: [{name: render, function: templates}, {name: patch, function: patches, includeWhen: ["${true}"]}]}}}`), blueprint); err != nil {
		t.Fatal(err)
	}
	g, err := graph.OfBlueprint(blueprint, nil)
	if err != nil {
		t.Fatal(err)
	}
	var tree strings.Builder
	err = new(graph.Table).Write(&tree, []*graph.Graph{g})
	const want = "├─ pipeline │ ├─ render function/templates │ └─ patch function/patches conditional └─ servers"
	if err != nil || !strings.Contains(strings.Join(strings.Fields(tree.String()), " "), want) {
		t.Errorf("%v:\n%s", err, &tree)
	}
}

func TestAReadyBlueprintPointsToInstancesThatWait(t *testing.T) {
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	err := yaml.Unmarshal([]byte(`{metadata: {name: apps}, status: {conditions: [{type: Ready, status: "True"}],
  rollout: {instances: [{revision: 2, ready: 5, notReady: 2}, {revision: 1, waitingForClaim: 1}]}}}`), blueprint)
	if err != nil {
		t.Fatal(err)
	}
	g, err := graph.OfBlueprint(blueprint, nil)
	if err != nil {
		t.Fatal(err)
	}
	wantExplained(t, g, "rgd/apps is ready. krop last counted 3 instances")
	wantExplained(t, g, "krop consumers rgd/apps")
}
