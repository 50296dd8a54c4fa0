package rollout

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// soakAfterStart is how long krop must have run before a soak ends. The status of an instance that failed meanwhile is old until its pass.
	soakAfterStart = time.Minute
	// soakPeriod is how late a soak may notice that an instance has used up its stepTimeout.
	soakPeriod = 30 * time.Second
	// relapseMemory is how long an instance must be ready during a soak until its earlier relapse no longer counts.
	relapseMemory = 10 * time.Minute
)

func soakOf(spec *v1alpha1.Rollout, stage string) time.Duration {
	if soak := settingsOfStage(spec, stage).Soak; soak != nil {
		return soak.Duration
	}
	return 0
}

// soakEnds needs a soak that has begun. since is Situation.Since.
func soakEnds(status *v1alpha1.RolloutStatus, soak time.Duration, since time.Time) time.Time {
	return slices.MaxFunc([]time.Time{status.SoakStartTime.Add(soak), since.Add(min(soak, soakAfterStart))}, time.Time.Compare)
}

// continueSoak begins the soak of a stage whose steps have ended, or continues it. It is false once that is over.
func continueSoak(next *v1alpha1.RolloutStatus, stage *v1alpha1.StageStatus, in Situation) bool {
	if next.SoakStartTime == nil {
		next.SoakStartTime = &metav1.Time{Time: in.Now.Truncate(precision)}
	}
	soak := soakOf(in.Settings, stage.Name)
	if !in.Now.Before(soakEnds(next, soak, in.Since)) {
		return false
	}
	stage.State = v1alpha1.StageSoaking
	next.Message = fmt.Sprintf("stage %s soaks until %s", stage.Name, next.SoakStartTime.Add(soak).UTC().Format(time.RFC3339))
	wait(next)
	return true
}

func nextLookAtSoak(status *v1alpha1.RolloutStatus, spec *v1alpha1.Rollout, since, now time.Time) time.Time {
	look := now.Add(soakPeriod)
	if at := slices.IndexFunc(status.Stages, hasBegun); at >= 0 && spec != nil {
		if ends := soakEnds(status, soakOf(spec, status.Stages[at].Name), since); ends.After(now) && ends.Before(look) {
			return ends
		}
	}
	return look
}

// duringSoak is an instance's record at the beginning of a pass. A soak follows all instances, whatever the revision has changed.
func duringSoak(rollout *v1alpha1.RolloutStatus, composition v1alpha1.Composition, now time.Time) *v1alpha1.PreviousRevision {
	previous := composition.Previous
	if rollout.SoakStartTime == nil || rollout.State == v1alpha1.RolloutStopped || composition.GraphRevision < rollout.Revision {
		return previous
	}
	if CanBeginStability(previous) { // it was ready, or the steps would not have ended
		return withStability(previous, &v1alpha1.Stability{Ready: true, LastTransitionTime: rollout.SoakStartTime, ReadySeconds: rollout.MinReadySeconds})
	}
	record := StabilityOf(previous)
	since, isReady := readySince(record)
	hasRecovered := isReady && now.Sub(since) > relapseMemory
	if hasRecovered && record.Relapses > 0 && !IsFlapping(record) {
		forgiven := *record
		forgiven.Relapses = 0
		return withStability(previous, &forgiven)
	}
	return previous
}
