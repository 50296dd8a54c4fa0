package compose

import (
	"fmt"
	"iter"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// resize is what an instance's status says of volume claims that have yet to grow. With the zero value, none has.
type resize struct {
	node            v1alpha1.NodeID
	reason, message string
}

// storedResize is that of the last Apply. Only Apply reads claims.
func storedResize(instance *unstructured.Unstructured, plan *engine.Plan) resize {
	for statefulSet := range statefulSetsOf(plan) {
		if condition := engine.ResizeCondition(instance); condition != nil {
			return resize{node: statefulSet.node.ID, reason: condition.Reason, message: condition.Message}
		}
		break
	}
	return resize{}
}

var resizesByUrgency = []string{v1alpha1.ReasonResizeSuperseded, v1alpha1.ReasonResizing, v1alpha1.ReasonResizeFailed}

// or prefers the more urgent, and otherwise the first.
func (r resize) or(other resize) resize {
	if slices.Index(resizesByUrgency, other.reason) > slices.Index(resizesByUrgency, r.reason) {
		return other
	}
	return r
}

// tooSmall is the node that a rollout waits for; empty if there is none.
func (r resize) tooSmall() v1alpha1.NodeID {
	if r.reason == v1alpha1.ReasonResizeSuperseded {
		return ""
	}
	return r.node
}

// conditions has that condition, if it holds and the author has none of its type.
func (r resize) conditions(authors []engine.Condition) []engine.Condition {
	if r.reason == "" || slices.ContainsFunc(authors, func(c engine.Condition) bool { return c.Type == v1alpha1.ConditionVolumesResizing }) {
		return nil
	}
	return []engine.Condition{{
		Type: v1alpha1.ConditionVolumesResizing, Status: string(metav1.ConditionTrue), Reason: r.reason, Message: engine.Truncated(r.message),
	}}
}

// statefulSet is a planned child with claim templates.
type statefulSet struct {
	node   *engine.NodePlan
	key    v1alpha1.ObjectKey
	wanted volumes.Set
}

func statefulSetsOf(plan *engine.Plan) iter.Seq[statefulSet] {
	return func(yield func(statefulSet) bool) {
		for i := range plan.Nodes {
			for _, child := range plan.Nodes[i].Children {
				wanted, hasClaims := volumes.Of(child.Key, child.Object)
				if hasClaims && !yield(statefulSet{node: &plan.Nodes[i], key: child.Key, wanted: wanted}) {
					return
				}
			}
		}
	}
}

// in returns the same child in another plan; zero if that lacks it, or is nil.
func (s statefulSet) in(plan *engine.Plan) volumes.Set {
	if plan == nil {
		return volumes.Set{}
	}
	for other := range statefulSetsOf(plan) {
		if other.key == s.key {
			return other.wanted
		}
	}
	return volumes.Set{}
}

func (s statefulSet) finding(err error) rejection.Finding {
	return rejection.Finding{Node: s.node, Key: s.key, Err: err}
}

func (s statefulSet) growing(progress volumes.Progress) resize {
	about := pass.Describe(s.node, s.key)
	switch {
	case progress.Failure != "":
		return resize{s.node.ID, v1alpha1.ReasonResizeFailed, fmt.Sprintf("%s: its volumes have not grown to %s: the host's storage reports %s",
			about, &progress.Size, progress.Failure)}
	case progress.AwaitsPod:
		return resize{s.node.ID, v1alpha1.ReasonResizing, fmt.Sprintf("%s: its volumes are growing to %s, and a file system has yet to follow. "+
			"With some storage, that takes a restart of the Pod", about, &progress.Size)}
	case progress.Growing > 0:
		return resize{s.node.ID, v1alpha1.ReasonResizing, fmt.Sprintf("%s: its volumes are growing to %s", about, &progress.Size)}
	case !progress.Surplus.IsZero():
		return resize{s.node.ID, v1alpha1.ReasonResizeSuperseded, fmt.Sprintf("%s: its volumes are large enough, and still ask for %s", about, &progress.Surplus)}
	default:
		return resize{}
	}
}
