// Package rollout decides when instances get a new revision of their blueprint. Like all of pkg/engine, it is pure: no client, clock
// or I/O.
//
// Next computes the state of a rollout, which is stored in the blueprint's status. Goal says which revision an instance is to have in
// that state. Each instance has a fixed position, and the state has the position up to which instances may be moved. So all replicas
// agree on who is next, and a corrected blueprint begins with the instances that were moved before.
//
// With stages, each has a rollout of its own, and one runs at a time. The functions about one instance need the state that In returns.
package rollout

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// positions is the number of positions. An instance's is from 0 to positions-1.
const positions = int64(1) << 32

// position of an instance. It depends on the last completed revision, so that it isn't always the same tenant who gets new
// revisions first.
func position(status *v1alpha1.RolloutStatus, uid types.UID) int64 {
	if at := slices.Index(status.First, string(uid)); at >= 0 {
		return int64(at)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%d/%s", status.CompletedRevision, uid))
	return max(int64(binary.BigEndian.Uint32(sum[:])), maxFirst)
}

// Completed is the state of a blueprint whose instances all have a revision, or get it now.
func Completed(revision int64) *v1alpha1.RolloutStatus {
	return &v1alpha1.RolloutStatus{
		State: v1alpha1.RolloutComplete, Strategy: v1alpha1.RolloutLatest, Revision: revision, CompletedRevision: revision,
	}
}

// isOpen says whether an instance may get the rollout's revision now.
func isOpen(status *v1alpha1.RolloutStatus, uid types.UID) bool {
	switch status.State {
	case v1alpha1.RolloutComplete:
		return !status.Untried
	case v1alpha1.RolloutProgressing:
		return position(status, uid) < status.Position
	case v1alpha1.RolloutStopped:
		return status.Temporary && position(status, uid) < status.Position
	default:
		return false
	}
}

// Opens says whether an instance may be moved after a change of the state, and could not before.
func Opens(before, after *v1alpha1.RolloutStatus, uid types.UID) bool {
	isSame := before.Revision == after.Revision && before.Strategy == after.Strategy
	return isOpen(after, uid) && (!isSame || !isOpen(before, uid))
}

// Choice is what a user has chosen by the annotation kro.run/graph-revision.
type Choice struct {
	// Revision that the instance is pinned to; 0 for none.
	Revision int64
	// Latest says that the instance follows the newest revision, whatever the blueprint's strategy is.
	Latest bool
}

// ChoiceOf reads the annotation. valid is false if it is neither the number of a revision nor "latest".
func ChoiceOf(annotations map[string]string) (choice Choice, valid bool) {
	value, ok := annotations[v1alpha1.AnnotationGraphRevision]
	switch {
	case !ok:
		return Choice{}, true
	case value == v1alpha1.RevisionLatest:
		return Choice{Latest: true}, true
	}
	revision, err := strconv.ParseInt(value, 10, 64)
	if err != nil || revision < 1 {
		return Choice{}, false
	}
	return Choice{Revision: revision}, true
}

// follows says whether rollouts move an instance.
func (c Choice) follows(strategy v1alpha1.RolloutStrategy) bool {
	return c.Latest || c.Revision == 0 && strategy != v1alpha1.RolloutManual
}

// hasFailed says whether the rollout goes on without a consumer.
func hasFailed(status *v1alpha1.RolloutStatus, consumer logicalcluster.Name) bool {
	return slices.ContainsFunc(status.FailedConsumers, func(failed v1alpha1.FailedConsumer) bool { return failed.Workspace == consumer.String() })
}

// Goal is the revision that a stored instance is to have now. An instance is only moved back if its user has chosen that.
func Goal(status *v1alpha1.RolloutStatus, consumer logicalcluster.Name, uid types.UID, choice Choice, has int64) int64 {
	switch {
	case choice.Revision != 0:
		return choice.Revision
	case !choice.follows(status.Strategy), !choice.Latest && hasFailed(status, consumer):
		return has
	case isOpen(status, uid):
		return max(has, status.Revision)
	default:
		return max(has, status.CompletedRevision)
	}
}

// GoalOfNew is the revision that a new instance gets. newest is the newest revision of the blueprint.
func GoalOfNew(status *v1alpha1.RolloutStatus, choice Choice, newest int64) int64 {
	switch {
	case choice.Revision != 0:
		return choice.Revision
	case status.State == v1alpha1.RolloutWaiting, status.State == v1alpha1.RolloutStopped && status.Strategy != v1alpha1.RolloutManual:
		return status.CompletedRevision
	default:
		return newest
	}
}

// Previous is what to remember of an instance that gets another revision than it has. While a rollout isn't complete, that is how
// the instance was with the last completed revision: one that a revision has broken must be ready again with the next one.
func Previous(status *v1alpha1.RolloutStatus, composition v1alpha1.Composition, ready bool) *v1alpha1.PreviousRevision {
	ready = ready && !lacksChildren(composition)
	previous := &v1alpha1.PreviousRevision{Revision: composition.GraphRevision, Ready: ready || WaitsForFunction(composition)}
	if wasReady(status, composition, ready) && !ready {
		previous = composition.Previous.DeepCopy()
		previous.Stability = nil
	}
	previous.Refusals = RefusalsBeforeMove(status, composition)
	// The next revision may leave this instance's workloads as they are, and still bring their change to all other instances.
	isUntried := composition.GraphRevision > status.CompletedRevision || !ready
	if StabilityOf(composition.Previous) != nil && isUntried {
		return BeginStability(previous)
	}
	// Nothing says whether an unfinished revision has changed the workloads of an instance that did not have to stay ready with it.
	wasUnwatched := composition.Previous == nil || !composition.Previous.Ready
	if wasUnwatched && HasUnfinishedRevision(status, composition) && slices.ContainsFunc(composition.Resources, isWorkload) {
		return BeginStability(previous)
	}
	return previous
}

// WaitsForFunction says whether an instance fails only because a function doesn't answer.
func WaitsForFunction(composition v1alpha1.Composition) bool {
	waits := false
	for _, row := range composition.Resources {
		switch {
		case row.Reason == v1alpha1.ReasonFunctionUnavailable:
			waits = true
		case row.State == v1alpha1.StateFailed, row.State == v1alpha1.StateUnhealthy:
			return false
		}
	}
	return waits
}

// Passed is what to remember of an instance once its user changes it while it is ready. If it fails afterwards, its revision is not to
// blame.
func Passed(previous *v1alpha1.PreviousRevision) *v1alpha1.PreviousRevision {
	if previous == nil {
		return nil
	}
	return &v1alpha1.PreviousRevision{Revision: previous.Revision}
}

// wasReady says whether an instance is ready, or was until a revision that has not proved itself: its rollout isn't complete, or the
// instance has not stayed ready with it.
func wasReady(status *v1alpha1.RolloutStatus, composition v1alpha1.Composition, ready bool) bool {
	previous := composition.Previous
	if ready || previous == nil || !previous.Ready {
		return ready
	}
	return previous.Stability != nil || HasUnfinishedRevision(status, composition)
}
