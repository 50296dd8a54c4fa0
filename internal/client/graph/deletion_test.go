package graph_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	heldRow = `{id: note, target: consumer, kind: Secret, name: note, state: Deleting, reason: WaitsForFinalizers, message: is held}`
	// A child that was pruned before the deletion began must not hide the step.
	dumping = `metadata: {name: store, finalizers: [` + v1alpha1.Finalizer + `, example.org/audit]}, status: {state: DELETING,
  conditions: [{type: Ready, status: "False", reason: Deleting, message: "dump: a Pod is unschedulable"}],
  composition: {beforeDeletion: {phase: Running}, resources: [` + heldRow + `]}}`
	deletingParent = `status: {state: DELETING, composition: {resources: [` + heldRow + `,
  {id: store, target: consumer, name: store, state: Deleting, reason: %s, message: is being deleted}]}}`
)

// inWorkspace is a Team whose Workspace has this instance.
func inWorkspace(t *testing.T, inner *graph.Graph) *graph.Graph {
	t.Helper()
	team := graphWith(t, `status: {state: DELETING, composition: {resources: [
  {id: space, target: consumer, kind: Workspace, name: shop, state: Deleting, reason: WaitsForContents, message: is being deleted}]}}`, nil)
	if inner != nil {
		team.Nodes[0].Graph = &graph.Graph{Instance: graph.Instance{Kind: "Workspace", Resource: "workspaces", Name: "shop"}, Nodes: []graph.Node{
			{ResourceID: "app/a", Plane: v1alpha1.TargetConsumer, State: v1alpha1.StateDeleting, Reason: v1alpha1.ReasonWaitsForContents, Graph: inner},
		}}
	}
	return team
}

func TestNobodyIsToldToRemoveAFinalizerWhileALastStepRuns(t *testing.T) {
	known := graph.Objects{{Target: "consumer", Name: "store"}: instanceWith(t, dumping)}
	parent := graphWith(t, fmt.Sprintf(deletingParent, "BeforeDeletionRunning"), known)
	const step = "dump: a Pod is unschedulable"
	for name, c := range map[string]struct {
		g    *graph.Graph
		want string
	}{
		"the instance":                    {graphWith(t, dumping, nil), step},
		"its parent":                      {parent, step},
		"its parent on an earlier server": {graphWith(t, fmt.Sprintf(deletingParent, "WaitsForFinalizers"), known), step},
		"a parent alone":                  {graphWith(t, fmt.Sprintf(deletingParent, "BeforeDeletionRunning"), nil), "such as a last backup"},
		"a team":                          {inWorkspace(t, parent), step},
		"a team alone":                    {inWorkspace(t, nil), "may run a last step"},
	} {
		var out strings.Builder
		if err := c.g.Explain(graph.Commands{}).Write(&out); err != nil {
			t.Fatal(err)
		}
		if text := out.String(); !strings.Contains(text, c.want) || strings.Contains(text, "remove the finalizer") || strings.Contains(text, "Wait a moment") {
			t.Errorf("%s: want %q, and no other advice, in\n%s", name, c.want, text)
		}
	}
}

func TestACommandForAChildWorkspaceSaysSo(t *testing.T) {
	inner := graphWith(t, `status: {state: DELETING, composition: {resources: [`+heldRow+`]}}`, nil)
	wantExplained(t, inWorkspace(t, inner), "This is about the workspace shop. A controller removes")
}

func TestAFailedStepIsQuotedWhileTheDeletionFinishes(t *testing.T) {
	wantExplained(t, graphWith(t, `status: {state: DELETING, composition: {resources: [`+heldRow+`]},
  conditions: [{type: Progressing, status: "True", reason: BeforeDeletionFailed, message: the data stays}]}`, nil), "the data stays")
}

func TestAHealthyBlueprintShowsTheWarningsOfItsInstances(t *testing.T) {
	for reason, want := range map[string]int{v1alpha1.ReasonComplete: 0, v1alpha1.ReasonOverBudget: 1} {
		blueprint := &v1alpha1.ResourceGraphDefinition{}
		blueprint.Status.Conditions = []metav1.Condition{
			{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue},
			{Type: v1alpha1.ConditionInstancesHealthy, Status: metav1.ConditionTrue, Reason: reason},
		}
		g, err := graph.OfBlueprint(blueprint, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := g.Explain(graph.Commands{}).Path; len(got) != want {
			t.Errorf("%s: got %v, want %d steps", reason, got, want)
		}
	}
}
