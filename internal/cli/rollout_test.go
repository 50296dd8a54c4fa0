package cli

import (
	"errors"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestARolloutIsNotCompleteBeforeTheBlueprintIsPublished(t *testing.T) {
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	blueprint.Status.Rollout = &v1alpha1.RolloutStatus{State: v1alpha1.RolloutComplete, Message: "all instances have revision 1"}
	for published, want := range map[metav1.ConditionStatus]string{
		metav1.ConditionTrue:    "successfully rolled out",
		metav1.ConditionUnknown: "Waiting until the blueprint is published: it is paused",
	} {
		blueprint.Status.Conditions = []metav1.Condition{
			{Type: v1alpha1.ConditionPublished, Status: published},
			{Type: v1alpha1.ConditionReady, Status: published, Message: "it is paused"},
		}
		var out strings.Builder
		if _, err := printRollout(&out, blueprint, ""); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%s: %q, %v; want %q", published, out.String(), err, want)
		}
	}
}

func TestNothingWaitsForTheRolloutOfABlueprintWhoseDeletionIsFinal(t *testing.T) {
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	blueprint.DeletionTimestamp, blueprint.Finalizers = new(metav1.Now()), []string{v1alpha1.Finalizer}
	var out strings.Builder
	if _, err := printRollout(&out, blueprint, ""); err != nil {
		t.Errorf("while the deletion waits: %v", err)
	}
	blueprint.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionDeletionFinal, Status: metav1.ConditionTrue}}
	if _, err := printRollout(&out, blueprint, ""); err == nil {
		t.Error("the status waits")
	}
	if err := rolloutChange(restartRollout).apply(t.Context(), nil, blueprint); err == nil {
		t.Error("a restart succeeds")
	}
}

func TestABlueprintWhoseUsersChooseTheRevisionIsNotRolledOut(t *testing.T) {
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	blueprint.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionPublished, Status: metav1.ConditionTrue}}
	blueprint.Status.Rollout = &v1alpha1.RolloutStatus{State: v1alpha1.RolloutComplete, Strategy: v1alpha1.RolloutManual, Message: "users choose"}
	var out strings.Builder
	if said, err := printRollout(&out, blueprint, ""); err != nil || said != "" || out.String() != "rgd/ is published: users choose\n" {
		t.Errorf("%q, %v, and waits because of %q", out.String(), err, said)
	}
}

func TestABareNameOfABlueprintGetsAHint(t *testing.T) {
	for typed, want := range map[string]bool{"vaults": true, "rgd/vaults": false, "rgd vaults": false, "rgd": false} {
		err := withTypeHint(errors.New("no such type"), strings.Fields(typed))
		if strings.Contains(err.Error(), "write rgd/"+typed) != want {
			t.Errorf("%s: %v", typed, err)
		}
	}
}

func TestACompleteRolloutSaysWhyInstancesLackItsRevision(t *testing.T) {
	for want, counted := range map[string]v1alpha1.RevisionInstances{
		"": {Revision: 7, Ready: 2, NotReady: 1},
		"3 instances can't get revision 7 until consumers accept": {Revision: 6, WaitingForClaim: 3},
		"The rollout has skipped 1 instance.":                     {Revision: 6, Ready: 1},
	} {
		blueprint := &v1alpha1.ResourceGraphDefinition{}
		blueprint.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionPublished, Status: metav1.ConditionTrue}}
		blueprint.Status.Rollout = &v1alpha1.RolloutStatus{State: v1alpha1.RolloutComplete, Revision: 7, Instances: []v1alpha1.RevisionInstances{counted}}
		var out strings.Builder
		_, err := printRollout(&out, blueprint, "")
		_, added, _ := strings.Cut(out.String(), "\n")
		if err != nil || !strings.HasPrefix(added, want) || (added == "") != (want == "") {
			t.Errorf("%q, %v; want %q", out.String(), err, want)
		}
	}
}
