package engine

import (
	"strings"
	"testing"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestReadyNamesTheCulpritBeforeThoseThatWait(t *testing.T) {
	approval, creds := row("approval", "a"), row("creds", "")
	waiting := &Waiting{Node: "approval", Expression: "approval.data.approved == 'true'", ReadyWhen: true}
	plan := &Plan{Nodes: []NodePlan{{Node: &Node{ID: "approval", Target: v1alpha1.TargetConsumer, GVK: schema.GroupVersionKind{Kind: "ConfigMap"}}}}}
	for _, row := range []*v1alpha1.ComposedResource{&approval, &creds} {
		row.State, row.WaitingFor, row.Message = v1alpha1.StatePending, waiting.String(), plan.Explain(waiting)
	}
	approval.State = v1alpha1.StateApplied
	independent := row("other", "o")
	independent.State, independent.Message = v1alpha1.StateApplied, "ConfigMap ns/o is not ready yet"
	ready := Summarize(plan, []v1alpha1.ComposedResource{independent, creds, approval}, nil).Conditions[0]
	want := `ConfigMap of resource "approval" is not ready yet: needs approval.data.approved == 'true'; ConfigMap ns/o is not ready yet`
	if ready.Status != "False" || ready.Reason != v1alpha1.ReasonPending || ready.Message != want {
		t.Errorf("%s", ready.Message)
	}
}

// Ready is about children; a field of the author's that has no value yet is said there too, since nothing else
// would say why it isn't there.
func TestReadySaysWhyFieldsOfStatusAreLeftOut(t *testing.T) {
	server := row("server", "db")
	server.State = v1alpha1.StateReady
	plan := &Plan{
		Nodes: []NodePlan{{
			Node:     &Node{ID: "server", Target: v1alpha1.TargetProvider, GVK: schema.GroupVersionKind{Kind: "Server"}},
			Outcome:  Desired,
			Children: []Child{{Key: v1alpha1.ObjectKey{Target: v1alpha1.TargetProvider, Namespace: "dbs", Name: "db-x1"}}},
		}},
		StatusWaiting: []*Waiting{{Node: "server", Path: "status.endpoint", Expression: "server.status.endpoint"}},
	}
	ready := Summarize(plan, []v1alpha1.ComposedResource{server}, nil).Conditions[0]
	want := "all children are ready; fields of status are left out: the provider's Server dbs/db-x1 has no status.endpoint yet"
	if ready.Status != "True" || ready.Message != want {
		t.Errorf("%s", ready.Message)
	}
}

func TestWhatBlocksAnInstanceFitsAColumn(t *testing.T) {
	long := "krop may not create secrets in this workspace: accept the permission claim that the APIExport asks for"
	for message, want := range map[string]string{
		"quota exceeded":                                       "Secret ns/s: quota exceeded",
		"* first line\n* second line":                          "Secret ns/s: * first line",
		`expression "int(\"a\")": no number (reads spec.size)`: "Secret ns/s: no number (reads spec.size)",
		long: "Secret ns/s: krop may not create secrets in this workspace: accept the permission claim that the…",
		"StatefulSet apps/shop-db-44nihvh3kewlz: spec: Forbidden: updates to fields other than replicas are forbidden": "Secret ns/s: StatefulSet apps/shop-db-44nihvh…: spec: Forbidden: updates to fields other than…",
		strings.Repeat("日", 100): "Secret ns/s: " + strings.Repeat("日", 29) + "…",
	} {
		failed := v1alpha1.ComposedResource{Kind: "Secret", Namespace: "ns", Name: "s", State: v1alpha1.StateFailed, Message: message}
		if got := Summarize(nil, []v1alpha1.ComposedResource{failed}, nil).BlockedBy; got != want {
			t.Errorf("%q", got)
		}
	}
}

func TestMessagesAreNotCutWithinACharacter(t *testing.T) {
	for shift := range 4 {
		cut := Truncated(strings.Repeat("a", shift) + strings.Repeat("日", maxMessage))
		if !utf8.ValidString(cut) || len(cut) > maxMessage+len("…") {
			t.Errorf("shifted by %d: %d bytes, valid is %t", shift, len(cut), utf8.ValidString(cut))
		}
	}
}
