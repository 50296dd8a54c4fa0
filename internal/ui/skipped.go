package ui

import (
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// A run over all instances stores no part for most that it skips, and only counts them. This file finds their names among the
// instances that exist now.

// skippedInstances are those that a run has skipped, or has not started, without a part.
type skippedInstances struct {
	Count int `json:"count"`
	// Instances lacks those that can't be named any more.
	Instances []v1alpha1.RunObject `json:"instances,omitempty"`
}

// skippedBy calls selected only if there is something to name.
func skippedBy(run runSummary, parts []runSummary, selected func() []*unstructured.Unstructured) *skippedInstances {
	counts := run.Instances
	if counts == nil || run.Started == nil || !run.State.IsFinished() {
		return nil
	}
	hasPart, executed := sets.New[types.UID](), int32(0)
	for _, part := range parts {
		if part.Subject != nil {
			hasPart.Insert(part.Subject.UID)
		}
		if part.State == v1alpha1.RunSucceeded || part.State == v1alpha1.RunFailed {
			executed++
		}
	}
	// An instance whose part was deleted would pass for a skipped one.
	missingParts := max(0, int(counts.Succeeded+counts.Failed-executed))
	out := &skippedInstances{Count: int(counts.Total) - len(parts) - missingParts}
	if out.Count <= 0 {
		return nil
	}
	if missingParts == 0 {
		out.Instances = withoutPart(selected(), hasPart, run.Started)
	}
	if len(out.Instances) > out.Count { // some were not selected then, and nothing says which
		out.Instances = nil
	}
	return out
}

// withoutPart leaves out the instances that are newer than the run.
func withoutPart(instances []*unstructured.Unstructured, hasPart sets.Set[types.UID], start *metav1.Time) (out []v1alpha1.RunObject) {
	for _, instance := range instances {
		if hasPart.Has(instance.GetUID()) || instance.GetCreationTimestamp().After(start.Time) {
			continue
		}
		name := path.Base(instance.GetName()) // onlyRevision has put the workspace in front
		out = append(out, v1alpha1.RunObject{
			Cluster: logicalcluster.From(instance).String(), Namespace: instance.GetNamespace(), Name: name, UID: instance.GetUID(),
		})
	}
	return out
}

// inSkipped also sorts by path.
func (p workspacePaths) inSkipped(skipped *skippedInstances) {
	if skipped == nil {
		return
	}
	for i := range skipped.Instances {
		p.inObject(&skipped.Instances[i])
	}
	slices.SortFunc(skipped.Instances, func(a, b v1alpha1.RunObject) int {
		return cmp.Or(cmp.Compare(a.Workspace, b.Workspace), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
}

// selection follows the instances that an operation selects, from its first use until the view ends.
type selection struct {
	server   *Server
	follower *follower

	selector labels.Selector
	all      *followed
}

// instances is empty if the user may not read them. The page then has only their number.
func (s *selection) instances(ctx context.Context, operation string) []*unstructured.Unstructured {
	if s.all == nil && !s.begin(ctx, operation) {
		return nil
	}
	found, _ := s.all.objects(ctx) // an old list only lacks names, and the page says how many
	return slices.DeleteFunc(found, func(instance *unstructured.Unstructured) bool {
		return !s.selector.Matches(labels.Set(instance.GetLabels()))
	})
}

func (s *selection) begin(ctx context.Context, operation string) (hasBegun bool) {
	selector, blueprint := s.server.targetOf(ctx, operation)
	if blueprint == nil || blueprint.Status.ExportedAPI == "" {
		return false
	}
	var err error
	if s.selector, err = operationspec.SelectorOf(selector); err != nil {
		return false
	}
	s.all, err = s.server.followConsumers(s.follower, blueprint)
	return err == nil
}
