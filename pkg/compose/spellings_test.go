package compose_test

import (
	"net/http"
	"strings"
	"testing"

	kstatus "github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

func copyingWith(t *testing.T, replace ...string) *fixture {
	t.Helper()
	return newFixture(t, strings.NewReplacer(replace...).Replace(copying), map[string]any{"name": "copy", "count": "1"})
}

func wantStates(t *testing.T, instance *unstructured.Unstructured, shown string, own v1alpha1.Summary) {
	t.Helper()
	if got, _, _ := unstructured.NestedString(instance.Object, "status", "state"); got != shown || readiness.StateOf(instance) != own {
		t.Errorf("status.state is %q and krop's %s, want %q and %s", got, readiness.StateOf(instance), shown, own)
	}
	if engine.IsReady(instance) != (own == v1alpha1.SummaryActive) || engine.HasFailed(instance) != (own == v1alpha1.SummaryError) {
		t.Errorf("the instance does not count as %s", own)
	}
}

func TestTheAuthorsStateIsShownAndDecidesNothing(t *testing.T) {
	f := copyingWith(t, "status: {}", `status: {state: "${source.data.label}"}`)
	f.admit()
	f.settlesAs(kstatus.InProgressStatus)
	wantStates(t, f.store.get(), "", v1alpha1.SummaryInProgress)
	f.sourceHas("ACTIVE", "text")
	f.settlesAs(kstatus.FailedStatus)
	wantStates(t, f.store.get(), "ACTIVE", v1alpha1.SummaryError)
	f.sourceHas("ERROR", "1")
	f.settlesAs(kstatus.CurrentStatus)
	wantStates(t, f.store.get(), "ERROR", v1alpha1.SummaryActive)

	paused := f.store.get().DeepCopy()
	if err := compose.SetHealth(paused, engine.SummarizePaused(paused, "paused")); err != nil {
		t.Fatal(err)
	}
	wantStates(t, paused, "ERROR", v1alpha1.SummaryActive)

	f.program = f.compile(copying)
	f.settlesAs(kstatus.CurrentStatus)
	wantStates(t, f.store.get(), "ACTIVE", v1alpha1.SummaryActive)
}

func readyIf(conditionType, status string) string {
	return `status: {conditions: ["${runtime.newCondition({type: ` + conditionType + `, status: ` + status + `, reason: 'Warming'})}"]}`
}

func TestAnInstanceIsReadyIfKropAndTheAuthorSaySo(t *testing.T) {
	f := copyingWith(t, "status: {}", readyIf("'Ready'", "source.data.label"))
	f.admit()
	f.sourceHas("True", "text")
	f.settlesAs(kstatus.FailedStatus)
	f.sourceHas("False", "1")
	f.settlesAs(kstatus.InProgressStatus)
	wantStates(t, f.store.get(), "IN_PROGRESS", v1alpha1.SummaryInProgress)
	if why, _, _ := unstructured.NestedString(f.store.get().Object, "status", "blockedBy"); !strings.Contains(why, "Warming") {
		t.Errorf("blockedBy lacks the author's reason: %s", why)
	}
	f.sourceHas("True", "1")
	f.settlesAs(kstatus.CurrentStatus)
}

func TestAStatusThatCannotBeEvaluatedIsNotReady(t *testing.T) {
	for status, want := range map[string]v1alpha1.Summary{
		readyIf("'Ready'", "source.data.later"):              v1alpha1.SummaryInProgress,
		readyIf("source.data.label", "'True'"):               v1alpha1.SummaryError,
		`status: {state: "${dyn(size(source.data.label))}"}`: v1alpha1.SummaryError,
	} {
		f := copyingWith(t, "status: {}", status)
		f.admit()
		f.sourceHas("Ready", "1")
		f.pass()
		if got := readiness.StateOf(f.store.get()); got != want {
			t.Errorf("%s: got %s, want %s", status, got, want)
		}
	}
}

func TestAComputedDeletionPolicyIsNotIgnored(t *testing.T) {
	const computed = `annotations: "${{'kro.run/deletion-policy': 'Orphaned'}}", labels:`
	f := copyingWith(t, "labels:", computed)
	f.sourceHas("a", "1")
	if status := f.refused(); status.Code != http.StatusUnprocessableEntity || !strings.Contains(status.Message, "deletionPolicy: Orphan") {
		t.Errorf("got %v", status)
	}
	kept := copyingWith(t, "labels:", computed, "id: copy", "id: copy\n    deletionPolicy: Orphan")
	kept.sourceHas("a", "1")
	kept.admit()
	kept.settlesAs(kstatus.CurrentStatus)
}
