package diagnosis

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/redact"
	"go.opendefense.cloud/krop/pkg/workload"
)

func TestABorrowedWorkloadShowsNothingOfItsLog(t *testing.T) {
	crash := workload.Cause{Reason: "CrashLoopBackOff", Summary: "a container crashes", Said: "the end of its log", HasLog: true}
	for _, borrowed := range []bool{false, true} {
		child := troubledChild{
			row:  &v1alpha1.ComposedResource{Target: v1alpha1.TargetHost, Borrowed: borrowed},
			node: &engine.NodePlan{Node: &engine.Node{ExposesLogs: true, ExposesMessages: true}},
			live: &unstructured.Unstructured{},
		}
		got := child.explain(crash, &redact.Redactor{})
		if strings.Contains(got.Message, crash.Said) == borrowed || got.Details.HasLogs == borrowed {
			t.Errorf("borrowed is %t: got %q with %+v", borrowed, got.Message, got.Details)
		}
	}
}

func TestChosenConditionsShowTheOperatorsMessageButNoneOfAPod(t *testing.T) {
	live := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"conditions": []any{
		map[string]any{"type": "Ready", "status": "False", "message": "no such key"},
	}}}}
	for _, c := range []struct {
		from  *v1alpha1.KindFields
		shows bool
	}{
		{nil, false},
		{&v1alpha1.KindFields{Resource: "main", Status: []string{"phase"}}, false},
		{&v1alpha1.KindFields{Resource: "other", Status: []string{"conditions"}}, false},
		{&v1alpha1.KindFields{Resource: "main", Status: []string{"*"}, Except: []string{"status.conditions"}}, false},
		{&v1alpha1.KindFields{Resource: "main", Status: []string{"conditions"}}, true},
	} {
		child := troubledChild{
			row: &v1alpha1.ComposedResource{Target: v1alpha1.TargetHost}, node: &engine.NodePlan{Node: &engine.Node{}}, live: live,
			showsConditions: Diagnoser{From: c.from}.showsConditions("main"),
		}
		got := child.explain(workload.Cause{Reason: "Error", Summary: "a container fails", Said: "its log"}, &redact.Redactor{}).Message
		if strings.Contains(got, "no such key") != c.shows || strings.Contains(got, "its log") {
			t.Errorf("%+v: got %q", c.from, got)
		}
	}
}

func TestAFailedRunSaysWhenItIsRepeated(t *testing.T) {
	for policy, says := range map[v1alpha1.UpdatePolicy]bool{v1alpha1.UpdateRunOnce: true, "": false} {
		child := troubledChild{
			row:  &v1alpha1.ComposedResource{Target: v1alpha1.TargetHost, State: v1alpha1.StateUnhealthy},
			node: &engine.NodePlan{Node: &engine.Node{UpdatePolicy: policy}},
			live: &unstructured.Unstructured{},
		}
		got := child.explain(workload.Cause{Reason: "Error", Summary: "a container crashes"}, &redact.Redactor{}).Message
		if strings.Contains(got, "only runs again") != says {
			t.Errorf("with the policy %q: %s", policy, got)
		}
	}
}
