package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestPlanTellsTheUsersChangeFromWhatKropDoesAnyway(t *testing.T) {
	field := func(path string, anyway bool) v1alpha1.FieldChange {
		return v1alpha1.FieldChange{Path: path, Old: json.RawMessage(`"a"`), New: json.RawMessage(`"b"`), Anyway: anyway}
	}
	update := func(id string, anyway bool, fields ...v1alpha1.FieldChange) v1alpha1.ChildChange {
		return v1alpha1.ChildChange{ID: id, Target: v1alpha1.TargetConsumer, Kind: "ConfigMap", Name: id, Action: v1alpha1.ActionUpdate, Anyway: anyway, Fields: fields}
	}
	drifted := update("drifted", true, field("data.x", false))
	plan := &planned{Kind: "Database", Name: "orders", Action: v1alpha1.ActionUpdate, Changes: &v1alpha1.Changes{}}
	plan.Children = []v1alpha1.ChildChange{drifted}
	if plan.isDifferent() {
		t.Error("what krop does anyway counts as a change")
	}
	plan.Fields = []v1alpha1.FieldChange{field("spec.size", false)}
	plan.Children = []v1alpha1.ChildChange{drifted, update("edited", false, field("data.y", false), field("data.z", true))}
	plan.Children[1].MoreFields = 1
	var text planText
	text.add(plan)
	want := `database/orders would be changed
  ~ spec.size: "a" → "b"

  ~ change    edited   configmap/edited
      ~ data.y: "a" → "b"
      ~ data.z: "a" → "b" (anyway)
      and 1 more field

krop does this anyway, also without your change:

  ~ change    drifted   configmap/drifted
      ~ data.x: "a" → "b"

Children: 1 to change, 1 changed anyway
`
	if diff := cmp.Diff(want, text.String()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestAPlanOfABlueprintSaysEachMessageOnce(t *testing.T) {
	changes := &v1alpha1.BlueprintChanges{Instances: 3, Workspaces: 1, Examined: 3, Affected: 2, Failed: 1}
	changes.Examples = []v1alpha1.InstanceChanges{{Workspace: "w", Name: "orders", Message: "no such size"}}
	changes.Resources = []v1alpha1.ResourceChanges{
		{ID: "a", Target: v1alpha1.TargetProvider, Kind: "Secret", Action: v1alpha1.ActionCreate, Count: 2},
		{ID: "server", Target: v1alpha1.TargetProvider, Kind: "Server", Action: v1alpha1.ActionUpdate, Count: 1},
	}
	var text planText
	text.blueprint(changes)
	want := `
orders in workspace w can't get the new revision: no such size

Total:
  + create    a        2 × secret in the provider's workspace
  ~ change    server   1 × server in the provider's workspace
This change affects 2 of 3 instances in 1 workspace
Objects on the provider plane: 2 to create, 1 to change
1 instance can't get the new revision
`
	if diff := cmp.Diff(want, text.String()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestAPlanThatChangesNoChildHasNoTotal(t *testing.T) {
	for _, resources := range [][]v1alpha1.ResourceChanges{nil, {{ID: "a", Action: v1alpha1.ActionWait, Count: 1}}} {
		var text planText
		text.blueprint(&v1alpha1.BlueprintChanges{Instances: 1, Workspaces: 1, Examined: 1, Resources: resources})
		if got := text.String(); strings.Contains(got, "Total:") || !strings.Contains(got, "instance") {
			t.Errorf("%q", got)
		}
	}
}

func TestAPlanShowsStagesAlsoWithoutANewRevision(t *testing.T) {
	var text planText
	text.blueprint(&v1alpha1.BlueprintChanges{Stages: []v1alpha1.StageStatus{{Name: "staging"}, {Name: "rest", Instances: 1, Workspaces: []string{"root:shop"}}}})
	if want := "\nStage staging has 0 instances\nStage rest has 1 instance in root:shop\n"; text.String() != want {
		t.Errorf("got %q", text.String())
	}
}
