package blueprint_test

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestABlueprintNamesAnInstanceUntilItIsReady(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	instances := s.addInstance(t)
	report := func(ready string) *v1alpha1.ResourceGraphDefinition {
		stored, err := instances.List(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		next := stored[0].DeepCopy()
		next.Object["status"] = object(t, `{kind: Widget, status: {state: IN_PROGRESS, conditions: [
			{type: Ready, status: "`+ready+`", reason: NotReady, message: crashing, lastTransitionTime: "2026-01-01T00:00:00Z"}]}}`).Object["status"]
		if _, err := instances.Record(t.Context(), &stored[0], next); err != nil {
			t.Fatal(err)
		}
		if err := s.reconciler.RollOut(t.Context(), key); err != nil {
			t.Fatal(err)
		}
		return s.get(t)
	}
	first := report("False")
	if got := first.Status.NotReady; got == nil || got.Count != 1 || got.Instances[0].Workspace != "consumer1" || got.Instances[0].Message != "crashing" {
		t.Fatalf("%+v, want the instance with its message", got)
	}
	s.wantReason(t, v1alpha1.ConditionReady, v1alpha1.ReasonComplete)
	s.wantReason(t, v1alpha1.ConditionInstancesHealthy, v1alpha1.ReasonComplete)
	if again := report("False"); again.ResourceVersion != first.ResourceVersion {
		t.Error("the same list was written again")
	}
	if got := report("True").Status.NotReady; got != nil {
		t.Errorf("%+v, want none", got)
	}
}
