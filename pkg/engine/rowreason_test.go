package engine

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAChildThatAnEarlierReleaseKeptForThePipelineIsRecognised(t *testing.T) {
	stored := v1alpha1.ComposedResource{
		State: v1alpha1.StatePending, Message: "ConfigMap ns/a is no longer wanted, and is kept until the pipeline's answer is complete",
	}
	if got := storedReason(stored); got != v1alpha1.ReasonKeptForPipeline {
		t.Errorf("without a reason: %q", got)
	}
	if stored.Reason = v1alpha1.ReasonChildRejected; storedReason(stored) != stored.Reason {
		t.Error("the message overrules the reason")
	}
}

func TestWhatTheConsumerCanResolveIsNamedFirst(t *testing.T) {
	rows := []v1alpha1.ComposedResource{
		{State: v1alpha1.StateApplied, Reason: v1alpha1.ReasonNotReady, Message: AcceptClaim},
		{State: v1alpha1.StatePending, Reason: v1alpha1.ReasonClaimNotAccepted, Message: "other words"},
	}
	if got := Summarize(nil, rows, nil).BlockedBy; got != "other words" {
		t.Errorf("blocked by %q", got)
	}
}
