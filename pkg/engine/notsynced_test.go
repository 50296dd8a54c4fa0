package engine

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestARowShowsSyncedFalseWithoutTextsOfSharedPlanes(t *testing.T) {
	for _, test := range []struct {
		target              v1alpha1.Target
		reason, ends        string
		composed, readyWhen bool
		state               v1alpha1.State
	}{
		{target: v1alpha1.TargetConsumer, reason: "Denied", ends: "Synced=False (Denied: owned by ben)", state: v1alpha1.StateReady},
		{target: v1alpha1.TargetHost, reason: "Denied", ends: "Synced=False (Denied)", state: v1alpha1.StateReady},
		{target: v1alpha1.TargetProvider, reason: "owned by ben", ends: "Synced=False", state: v1alpha1.StateReady},
		{target: v1alpha1.TargetHost, composed: true, ends: "Synced=False, and is not ready yet (no function has marked it ready)", state: v1alpha1.StateApplied},
		{target: v1alpha1.TargetHost, composed: true, readyWhen: true, ends: "Synced=False", state: v1alpha1.StateReady},
	} {
		node := nodePlan("a", Desired, "x")
		node.Target, node.Composed, node.HasReadyWhen, node.Ready = test.target, test.composed, test.readyWhen, true
		node.Children[0].Observed = &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"conditions": []any{
			map[string]any{"type": "Synced", "status": "False", "reason": test.reason, "message": "owned by ben"},
		}}}}
		row := Rows(&Plan{Nodes: []NodePlan{node}}, nil)[0]
		if row.State != test.state || row.Reason != v1alpha1.ReasonNotSynced || !strings.HasSuffix(row.Message, test.ends) {
			t.Errorf("%+v: %s, %s: %s", test, row.State, row.Reason, row.Message)
		}
	}
}
