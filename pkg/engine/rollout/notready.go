package rollout

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// This file says which instances are not ready and why, alike for a blueprint's status and for krop consumers.

// With these bounds, a summary adds about 10 KB to a blueprint at most.
const (
	maxListed       = 10
	maxMessageBytes = 512
)

// NotReadyOf describes an instance that is not ready, by nothing but what its status tells its consumer. It returns nil for a ready one.
func NotReadyOf(instance *unstructured.Unstructured) *v1alpha1.NotReadyInstance {
	conditions, _ := engine.StatusConditions(instance) // krop has written them
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	if ready == nil {
		ready = &metav1.Condition{LastTransitionTime: instance.GetCreationTimestamp()}
	}
	if ready.Status == metav1.ConditionTrue {
		return nil
	}
	return &v1alpha1.NotReadyInstance{
		Workspace: logicalcluster.From(instance).String(), Namespace: instance.GetNamespace(), Name: instance.GetName(),
		State: readiness.StateOf(instance), Reason: ready.Reason, Message: ready.Message, Since: &ready.LastTransitionTime,
	}
}

// CompareNotReady puts failed instances first, and then those that have waited longest. The order is total, so that all replicas store the
// same list.
func CompareNotReady(a, b v1alpha1.NotReadyInstance) int {
	rank := func(of v1alpha1.NotReadyInstance) int {
		if of.State == v1alpha1.SummaryError {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), a.Since.Compare(b.Since.Time),
		cmp.Compare(a.Workspace, b.Workspace), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}

// SummarizeNotReady counts the results of NotReadyOf, and lists a few; nil if there are none. Consumers take turns, so that one with many broken
// instances hides no other.
func SummarizeNotReady(all []v1alpha1.NotReadyInstance) *v1alpha1.NotReadyInstances {
	if len(all) == 0 {
		return nil
	}
	turns, taken := make([][]v1alpha1.NotReadyInstance, maxListed), map[string]int{}
	for _, each := range slices.SortedFunc(slices.Values(all), CompareNotReady) {
		if turn := taken[each.Workspace]; turn < maxListed {
			turns[turn] = append(turns[turn], each)
			taken[each.Workspace]++
		}
	}
	listed := slices.SortedFunc(slices.Values(slices.Concat(turns...)[:min(len(all), maxListed)]), CompareNotReady)
	for i := range listed {
		listed[i].Reason, listed[i].Message = withinBytes(listed[i].Reason), withinBytes(listed[i].Message)
	}
	return &v1alpha1.NotReadyInstances{Count: int64(len(all)), Instances: listed}
}

// withinBytes bounds what a blueprint's status stores. quote.Shorten counts characters, which may take four bytes each.
func withinBytes(text string) string {
	if len(text) <= maxMessageBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxMessageBytes], "") + "…"
}
