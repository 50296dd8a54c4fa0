package rollout

import (
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// This file takes a rollout from one stage to the next. At most one has begun and is not complete.

// maxCompletedRevisions bounds the status. Older revisions are mostly pruned.
const maxCompletedRevisions = 20

func hasBegun(stage v1alpha1.StageStatus) bool {
	return stage.State == v1alpha1.StageProgressing || stage.State == v1alpha1.StageSoaking || stage.State == v1alpha1.StageUntried
}

func restartStages(next *v1alpha1.RolloutStatus, isProven bool) {
	next.Proven, next.SoakStartTime = isProven, nil
	for at := range next.Stages {
		next.Stages[at].State = v1alpha1.StagePending
	}
}

func completeStages(next *v1alpha1.RolloutStatus) {
	for at := range next.Stages {
		next.Stages[at].State, next.Stages[at].CompletedRevision = v1alpha1.StageComplete, next.Revision
	}
	next.Proven = false
	if len(next.Stages) > 0 {
		all := CompletedRevisions(next)
		next.CompletedRevisions = all[max(len(all)-maxCompletedRevisions, 0):]
	}
}

// CompletedRevisions are those that all instances once got, as far as a state says. They are sorted.
func CompletedRevisions(status *v1alpha1.RolloutStatus) []int64 {
	all := slices.Concat(status.CompletedRevisions, []int64{status.PreviousRevision, status.CompletedRevision})
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(revision int64) bool { return revision == 0 })
}

// arrangeStages gives a state the stages of the present settings. Each keeps what it has reached under its name.
func arrangeStages(next *v1alpha1.RolloutStatus, in Situation) {
	before := next.Stages
	next.Stages = Divide(in.Settings, in.Instances)
	for at := range next.Stages {
		stage := &next.Stages[at]
		stage.State, stage.CompletedRevision = v1alpha1.StagePending, next.CompletedRevision
		if known := slices.IndexFunc(before, func(each v1alpha1.StageStatus) bool { return each.Name == stage.Name }); known >= 0 {
			stage.State, stage.CompletedRevision = before[known].State, before[known].CompletedRevision
		} else if next.CompletedRevision == next.Revision {
			stage.State = v1alpha1.StageComplete
		}
	}
	// The position was one among other instances.
	if len(before)+len(next.Stages) > 0 && !slices.ContainsFunc(next.Stages, hasBegun) {
		next.Position, next.First, next.Paced, next.SoakStartTime = 0, nil, false, nil
	}
	if len(next.Stages) == 0 {
		next.Proven = false
	}
}

// runStages goes on as far as instances, soaks and approvals allow.
func runStages(next, stored *v1alpha1.RolloutStatus, in Situation) {
	if awaitPlaces(next, stored, in.Instances) {
		return
	}
	for at := range next.Stages {
		if next.Stages[at].State == v1alpha1.StageNeedsApproval {
			next.Stages[at].State = v1alpha1.StagePending
		}
	}
	for next.State != v1alpha1.RolloutComplete {
		at := slices.IndexFunc(next.Stages, hasBegun)
		if at < 0 {
			if !beginStage(next, in) {
				return
			}
		} else if !runStage(next, at, in) {
			return
		}
	}
}

// awaitPlaces keeps a rollout where it is while a stage may seem to lack its instances, as after a start of krop.
func awaitPlaces(next, stored *v1alpha1.RolloutStatus, instances []Instance) bool {
	at := slices.IndexFunc(instances, func(i Instance) bool { return i.IsUnplaced && !i.Paused })
	switch {
	case at < 0:
		return false
	case next.State != v1alpha1.RolloutProgressing:
	case stored.State == v1alpha1.RolloutWaiting && stored.Revision == next.Revision:
		next.State = v1alpha1.RolloutWaiting
	default:
		next.Message = "waiting until krop has read the binding of " + instances[at].Name
	}
	return true
}

// IsAhead says that a stage has not begun.
func IsAhead(stage v1alpha1.StageStatus) bool {
	return stage.State == v1alpha1.StagePending || stage.State == v1alpha1.StageNeedsApproval
}

// NextStage is the index of the first that IsAhead; -1 if there is none. Nobody has to approve a rest without instances.
func NextStage(status *v1alpha1.RolloutStatus) int {
	return slices.IndexFunc(status.Stages, func(stage v1alpha1.StageStatus) bool {
		return IsAhead(stage) && (stage.Name != v1alpha1.StageRest || stage.Instances > 0)
	})
}

// settingsOfStage are empty for the rest.
func settingsOfStage(spec *v1alpha1.Rollout, name string) v1alpha1.RolloutStage {
	for _, stage := range spec.Stages {
		if stage.Name == name {
			return stage
		}
	}
	return v1alpha1.RolloutStage{}
}

// IsApproved says whether the provider has approved a stage for a revision.
func IsApproved(spec *v1alpha1.Rollout, revision int64, stage string) bool {
	return spec.Approval != nil && spec.Approval.Revision == revision && slices.Contains(spec.Approval.Stages, stage)
}

// mayBegin says whether a stage, which may be -1, waits for no soak and no approval.
func mayBegin(next *v1alpha1.RolloutStatus, at int, spec *v1alpha1.Rollout) bool {
	return next.Proven || (at >= 0 && IsApproved(spec, next.Revision, next.Stages[at].Name))
}

// beginStage begins the next stage, or completes the rollout. It is false if the rollout has to wait.
func beginStage(next *v1alpha1.RolloutStatus, in Situation) bool {
	at := NextStage(next)
	switch {
	case next.State == v1alpha1.RolloutStopped && !next.Temporary:
		return false
	case at < 0:
		complete(next, false)
		return true
	case next.State == v1alpha1.RolloutPaused:
		next.Message = fmt.Sprintf("stage %s is next", next.Stages[at].Name)
		return false
	}
	next.State, next.Temporary = v1alpha1.RolloutProgressing, false
	next.Position, next.First, next.Paced, next.Untried = 0, nil, false, true
	next.StepStartTime, next.SoakStartTime, next.MinReadySeconds = nil, nil, 0
	if settingsOfStage(in.Settings, next.Stages[at].Name).NeedsApproval && !mayBegin(next, at, in.Settings) {
		awaitApproval(next, at, "")
		return false
	}
	next.Stages[at].State = v1alpha1.StageProgressing
	return true
}

func awaitApproval(next *v1alpha1.RolloutStatus, at int, why string) {
	next.Stages[at].State, next.Message = v1alpha1.StageNeedsApproval, fmt.Sprintf("stage %s needs approval%s", next.Stages[at].Name, why)
	wait(next)
}

// wait makes a progressing rollout a waiting one. One that is paused or stopped stays so.
func wait(next *v1alpha1.RolloutStatus) {
	if next.State == v1alpha1.RolloutProgressing {
		next.State = v1alpha1.RolloutWaiting
	}
}

// runStage runs the steps and the soak of the stage that has begun. It is false if the rollout has to wait.
func runStage(next *v1alpha1.RolloutStatus, at int, in Situation) bool {
	stage, following := &next.Stages[at], NextStage(next)
	in.Instances = slices.DeleteFunc(slices.Clone(in.Instances), func(i Instance) bool { return stageOf(next.Stages, i.Place) != at })
	soak := soakOf(in.Settings, stage.Name)
	isReleased := mayBegin(next, following, in.Settings)
	hasRevision := func(i Instance) bool { return i.Composition.GraphRevision >= next.Revision }
	if following >= 0 && !slices.ContainsFunc(in.Instances, hasRevision) { // those that have tried it may have been deleted for failing
		next.Untried, next.SoakStartTime = true, nil
	}

	hasEnded, protects := runStepsOf(stage, next, in, following < 0 && soak == 0)
	if !hasEnded {
		return false
	}
	needsSoak := !next.Untried && soak > 0 && !isReleased
	if needsSoak && continueSoak(next, stage, in) {
		return false
	}
	switch {
	case following < 0:
		stage.State = v1alpha1.StageUntried // unless the rollout's end says otherwise
		complete(next, protects)
	case next.Untried && !isReleased:
		stage.State = v1alpha1.StageUntried
		awaitApproval(next, following, fmt.Sprintf(", since no instance of stage %s has shown that revision %d works", stage.Name, next.Revision))
		return false
	default:
		stage.State, stage.CompletedRevision = v1alpha1.StageComplete, next.Revision
	}
	return true
}

// runStepsOf is runSteps for the instances of one stage. They go on during its soak, and then find what fails it.
func runStepsOf(stage *v1alpha1.StageStatus, next *v1alpha1.RolloutStatus, in Situation, isFinal bool) (hasEnded, protects bool) {
	if slices.ContainsFunc(in.Instances, func(i Instance) bool { return wasEditedWhileReady(next, i) }) {
		next.Untried = false
	}
	ofAll, before := next.CompletedRevision, next.Message
	next.CompletedRevision, next.Message = stage.CompletedRevision, ""
	hasEnded, protects = runSteps(next, in, isFinal)
	next.CompletedRevision = ofAll
	switch {
	case protects: // as at the end of an untried rollout: who returns gets a step
		next.Position, next.First, next.Paced = 0, nil, false
	case hasEnded:
		next.Position, next.First, next.Paced = positions, nil, false
	case stage.State == v1alpha1.StageSoaking:
		wait(next)
	default:
		stage.State = v1alpha1.StageProgressing
	}
	if next.Message == "" { // it has stopped earlier, or has ended
		next.Message = before
	} else {
		next.Message = fmt.Sprintf("stage %s: %s", stage.Name, next.Message)
	}
	return hasEnded, protects
}

// wasEditedWhileReady recognises the record that Passed leaves. Teams edit their instances in staging all day.
func wasEditedWhileReady(next *v1alpha1.RolloutStatus, i Instance) bool {
	previous := i.Composition.Previous
	hasPassed := previous != nil && !previous.Ready && previous.Until == nil
	runsWhole := i.Health == Ready && !lacksChildren(i.Composition) && !IsScaledToZero(i.Composition.Resources)
	return i.Composition.GraphRevision >= next.Revision && hasPassed && runsWhole
}
