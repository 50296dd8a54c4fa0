package deletionwait_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/deletionwait"
	"go.opendefense.cloud/krop/pkg/engine"
)

func object(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	out := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), out); err != nil {
		t.Fatal(err)
	}
	return out
}

func instanceWith(t *testing.T, health engine.Health) *unstructured.Unstructured {
	t.Helper()
	return object(t, fmt.Sprintf(`{kind: Store, metadata: {finalizers: [%s]}, status: {composition: {graphRevision: 1},
  conditions: [{type: Progressing, reason: %s, message: %q}]}}`, v1alpha1.Finalizer, health.Conditions[1].Reason, health.Conditions[1].Message))
}

func TestEachParentNamesARunningStepAndItsEndButNotItsMessage(t *testing.T) {
	message := deletionwait.OfStep("dump: "+strings.Repeat("private ", 1000), time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC))
	left := v1alpha1.Composition{BeforeDeletion: &v1alpha1.BeforeDeletionStatus{Phase: v1alpha1.BeforeDeletionRunning, Message: message}}
	for depth := range 3 {
		why, _ := deletionwait.OfContainer(instanceWith(t, deletionwait.Health(left, nil, false)))
		if why.Reason != v1alpha1.ReasonBeforeDeletionRunning || why.Message != "is being deleted and waits for a last step, at most until 2030-01-02T03:04:05Z" {
			t.Fatalf("parent %d has %+v", depth, why)
		}
		row := v1alpha1.ComposedResource{ID: "store", Kind: "Store", Name: "a", State: v1alpha1.StateDeleting}
		why.PutInto(&row)
		left = v1alpha1.Composition{Resources: []v1alpha1.ComposedResource{row}}
	}
}

func TestOnlyTheFinalizersOfKropAndKCPStandForContents(t *testing.T) {
	const workspace = `{apiVersion: tenancy.kcp.io/v1alpha1, kind: Workspace, metadata: {finalizers: [%s]}}`
	nested := func(finalizer string) *unstructured.Unstructured {
		instance := instanceWith(t, deletionwait.Health(v1alpha1.Composition{}, nil, false))
		instance.SetFinalizers([]string{finalizer})
		return instance
	}
	for live, want := range map[*unstructured.Unstructured]string{
		object(t, fmt.Sprintf(workspace, "example.org/audit, core.kcp.io/logicalcluster")): v1alpha1.ReasonWaitsForContents,
		object(t, fmt.Sprintf(workspace, "example.org/audit")):                             "",
		nested(v1alpha1.Finalizer):                                                         v1alpha1.ReasonWaitsForContents,
		nested("example.org/audit"):                                                        "",
	} {
		if why, _ := deletionwait.OfContainer(live); why.Reason != want {
			t.Errorf("%s with %v has the reason %q, want %q", live.GetKind(), live.GetFinalizers(), why.Reason, want)
		}
	}
}

func TestAFailedStepIsNamedWhileTheDeletionFinishes(t *testing.T) {
	steps := &v1alpha1.BeforeDeletionStatus{Phase: v1alpha1.BeforeDeletionFailed, Message: "dump: no room"}
	health := deletionwait.Health(v1alpha1.Composition{BeforeDeletion: steps}, []string{"example.org/audit"}, false)
	if got := health.Conditions[1]; got.Reason != v1alpha1.ReasonBeforeDeletionFailed || !strings.HasSuffix(got.Message, steps.Message) {
		t.Errorf("Progressing is %+v", got)
	}
	if !strings.Contains(health.BlockedBy, "example.org/audit") {
		t.Errorf("it is blocked by %q", health.BlockedBy)
	}
}
