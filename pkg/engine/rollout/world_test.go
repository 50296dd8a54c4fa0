package rollout_test

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// content is the workload of a revision.
type content byte

const (
	original content = 'o'
	good     content = 'g' // restarts, and is ready a moment later
	bad      content = 'b' // seems ready at first, and fails a moment later
)

type skipReason int

const (
	byClaim skipReason = iota
	byQuota
	byPause
	byPin
	skipReasons
)

// member is an instance with what the rollout can't see of it.
type member struct {
	rollout.Instance
	reason            skipReason
	isSkipped, isGone bool
	isDown            bool // for a reason of its own
	isStarting        bool
	// brokenBy is the revision that has broken it, unless it has been taken out of the rollout since.
	brokenBy int64
	changed  time.Time // when Health last did
}

// world is a blueprint with default settings and five instances. A copy is independent, since nothing is changed behind a pointer.
type world struct {
	members   [5]member
	revisions string // a content for each
	state     *v1alpha1.RolloutStatus
	now       time.Time
	history   string
}

func newWorld() world {
	w := world{revisions: string(original), state: rollout.Completed(1), now: time.Unix(1e9, 0)}
	for i := range w.members {
		m := &w.members[i]
		m.UID, m.Name, m.reason = types.UID(fmt.Sprint(i)), fmt.Sprint("i", i), skipReason(i)%skipReasons
		m.Health, m.Composition.GraphRevision = rollout.Ready, 1
	}
	return w
}

func (w *world) newest() int64 { return int64(len(w.revisions)) }

func (w *world) contentOf(revision int64) content { return content(w.revisions[revision-1]) }

func (m *member) setSkipped(is bool) {
	m.isSkipped, m.Paused, m.Choice = is, is && m.reason == byPause, rollout.Choice{}
	if !is {
		m.Composition.Rejected = nil
		return
	}
	m.brokenBy = 0
	if m.reason == byPin {
		m.Choice.Revision = m.Composition.GraphRevision
	}
}

func (w *world) wait(d time.Duration) {
	w.now = w.now.Add(d)
	for i := range w.members {
		w.members[i].isStarting = false
	}
}

// settle lets the instances act first, as they do before the rollout learns of an event.
func (w *world) settle() {
	w.passes()
	for again := true; again; again = w.passes() {
		instances := make([]rollout.Instance, 0, len(w.members))
		for _, m := range w.members {
			m.AwaitsClaim = m.isSkipped && m.reason == byClaim && m.Composition.GraphRevision < w.newest()
			if !m.isGone {
				instances = append(instances, m.Instance)
			}
		}
		w.state = rollout.Next(w.state, rollout.Situation{Newest: w.newest(), Instances: instances, Now: w.now})
	}
}

func (w *world) passes() (hasNews bool) {
	for i := range w.members {
		if m := &w.members[i]; !m.isGone && !m.Paused {
			m.Composition.Previous = rollout.AdvanceStability(w.state, m.Composition, w.now)
			hasNews = w.move(m) || hasNews
			w.observe(m)
		}
	}
	return hasNews
}

func (w *world) move(m *member) (hasNews bool) {
	has, isReady := &m.Composition, m.Health == rollout.Ready
	ready := metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(m.changed)}
	if isReady {
		ready.Status = metav1.ConditionTrue
	}
	goal := rollout.Goal(rollout.StatusFor(w.state, *has, []metav1.Condition{ready}), m.Consumer, m.UID, m.Choice, has.GraphRevision)
	switch {
	case goal == has.GraphRevision, m.isSkipped && m.reason == byClaim:
		return false
	case m.isSkipped:
		hasNews = has.Rejected == nil || has.Rejected.Revision != goal
		has.Rejected = &v1alpha1.RejectedRevision{Revision: goal, Local: true}
		return hasNews
	}
	previous := rollout.Previous(w.state, *has, isReady)
	previous.Until = &metav1.Time{Time: w.now}
	if w.contentOf(goal) != w.contentOf(has.GraphRevision) {
		previous, m.isStarting = rollout.BeginStability(previous), true
		if isReady && w.contentOf(goal) == bad {
			m.brokenBy = goal
		}
	}
	has.GraphRevision, has.Previous = goal, previous
	return true
}

func (w *world) observe(m *member) {
	isBad := w.contentOf(m.Composition.GraphRevision) == bad
	health, state := rollout.NotReady, v1alpha1.StateApplied
	if !m.isDown && m.isStarting == isBad {
		health, state = rollout.Ready, v1alpha1.StateReady
	}
	if health != m.Health || m.Composition.Resources == nil {
		m.Health, m.changed, m.Composition.Resources = health, w.now, []v1alpha1.ComposedResource{{APIVersion: "v1", Kind: "Pod", Name: "web", State: state}}
	}
	m.Composition.Previous = rollout.ObserveStability(m.Composition, rollout.StabilityObservation{Ready: health == rollout.Ready, Time: w.now})
}
