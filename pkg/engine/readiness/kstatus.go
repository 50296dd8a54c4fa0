package readiness

import (
	"fmt"
	"slices"

	// Flux keeps this fork of sigs.k8s.io/cli-utils up to date with Kubernetes; the original has had no release since 2024.
	kstatus "github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

var volumeClaims = schema.GroupKind{Kind: "PersistentVolumeClaim"}

// byKstatus corrects kstatus in four cases. It decides by the clock whether a Pod can be scheduled, and it takes a failed Pod,
// a running Job and any StatefulSet with the strategy OnDelete for ready.
func (s *childStatus) byKstatus() Report {
	kind := s.object.GroupVersionKind().GroupKind()
	if kind == workloads.Pod {
		switch phaseOf(s.object) {
		case "Pending":
			return Report{Summary: "Pod is pending"}
		case "Failed":
			return Report{Level: Failed, Summary: "Pod has ended with an error"}
		}
	}
	result := s.computeKstatus()
	pods := workloads.Of(s.object).Counts()
	switch {
	case result == nil:
		return Report{Level: Unchecked}
	case result.Status == kstatus.InProgressStatus && kind == volumeClaims && phaseOf(s.object) == "Pending":
		return Report{Summary: "it has no volume; some storage classes only provide one when a Pod uses the claim"}
	case kind == workloads.Deployment && hasExtraPods(result):
		return Report{Summary: "earlier Pods are not replaced yet"} // kstatus says that they terminate, also while the new ones start
	case result.Status != kstatus.CurrentStatus:
		return s.reportOf(result)
	case kind == workloads.Job && s.conditions.find("Complete=True") == nil:
		return Report{Summary: "Job is running"}
	case kind == workloads.StatefulSet && pods.Ready < pods.Wanted:
		return Report{Summary: fmt.Sprintf("Ready: %d/%d", pods.Ready, pods.Wanted)}
	case kstatus.GetLegacyConditionsFn(s.object) == nil && s.conditions.find("Ready=True") == nil:
		return Report{Level: Unchecked}
	default:
		return Report{Level: Ready}
	}
}

func hasExtraPods(result *kstatus.Result) bool {
	return result.Status == kstatus.InProgressStatus && len(result.Conditions) > 0 && result.Conditions[0].Reason == "ExtraPods"
}

// computeKstatus is nil if the status can't be read. Any workspace can define kinds that are called like Kubernetes' own and have
// another status, on which kstatus fails or panics.
func (s *childStatus) computeKstatus() (result *kstatus.Result) {
	defer func() {
		if recover() != nil {
			result = nil
		}
	}()
	object := s.object
	_, _, notAnInteger := unstructured.NestedInt64(object.Object, "status", "observedGeneration")
	if s.mayLag || notAnInteger != nil {
		object = object.DeepCopy()
		unstructured.RemoveNestedField(object.Object, "status", "observedGeneration")
	}
	result, err := kstatus.Compute(object)
	if err != nil {
		return nil
	}
	return result
}

// reportOf tells kstatus' own words from those that it quotes.
func (s *childStatus) reportOf(result *kstatus.Result) Report {
	report := Report{Summary: result.Message}
	isQuoted := slices.ContainsFunc(conditionsOf(s.object, ""), func(c condition) bool { return c.Message == result.Message })
	if isQuoted && len(result.Conditions) > 0 {
		report = Report{Reason: oneWord(result.Conditions[0].Reason), Message: result.Message}
	}
	if unready := s.conditions.find("Ready=False"); isQuoted && s.hasRules && unready != nil && result.Status == kstatus.InProgressStatus {
		report = Report{Reason: oneWord(unready.Reason), Message: unready.Message} // Reconciling only says that it tries again
	}
	if len(result.Conditions) > 0 && result.Conditions[0].Reason == "LatestGenerationNotObserved" {
		report.Reason, report.IsOutdated = s.ownReason(), true
	}
	if result.Status == kstatus.FailedStatus {
		report.Level = Failed
	}
	return report
}

func phaseOf(object *unstructured.Unstructured) string {
	return kstatus.GetStringField(object.Object, "status.phase", "")
}
