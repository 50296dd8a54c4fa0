package respite_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/compose/respite"
)

var start = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }

func TestTheRespiteGrowsWhileDeletionsFollowEachOther(t *testing.T) {
	tracker, child := respite.NewTracker(), respite.Child{Instance: "a", Generation: 1}
	if until := tracker.AbsentUntil(child, start); !until.IsZero() {
		t.Errorf("a child that was never deleted waits until %v", until)
	}
	for _, step := range []struct{ deleted, gone, until int }{
		{0, 10, 50}, {60, 70, 350}, {1000, 1010, 4610}, {6000, 6010, 6050}, {8000, 9000, 10200},
	} {
		tracker.NoteDeletion(child, at(step.deleted))
		tracker.NoteDeletion(child, at(step.deleted))
		for _, now := range []int{step.gone, step.until - 1} {
			if got := tracker.AbsentUntil(child, at(now)); !got.Equal(at(step.until)) {
				t.Errorf("%+v, at %d: got %v", step, now, got.Sub(start))
			}
		}
		if !tracker.AbsentUntil(respite.Child{Instance: "a", Generation: 2}, at(step.gone)).IsZero() {
			t.Errorf("%+v: an edit waits", step)
		}
		if !tracker.AbsentUntil(child, at(step.until)).IsZero() {
			t.Errorf("%+v: the respite does not end", step)
		}
	}
}

func TestChildrenOfOneWorkspaceReturnTogether(t *testing.T) {
	tracker := respite.NewTracker()
	quick, slow := respite.Child{Workspace: "a", Instance: "quick"}, respite.Child{Workspace: "a", Instance: "slow"}
	elsewhere := respite.Child{Workspace: "b", Instance: "elsewhere"}
	for _, child := range []respite.Child{quick, slow, elsewhere} {
		tracker.NoteDeletion(child, start)
	}
	for _, step := range []struct {
		child      respite.Child
		now, until int
	}{{quick, 6, 30}, {elsewhere, 6, 30}, {slow, 20, 100}, {elsewhere, 29, 30}, {quick, 30, 100}, {slow, 99, 100}} {
		if got := tracker.AbsentUntil(step.child, at(step.now)); !got.Equal(at(step.until)) {
			t.Errorf("%+v: got %v", step, got.Sub(start))
		}
	}
	if until := tracker.AbsentUntil(respite.Child{Workspace: "a", Instance: "new"}, at(50)); !until.IsZero() {
		t.Errorf("a new child waits until %v", until)
	}
	tracker.NoteDeletion(respite.Child{Workspace: "a"}, at(200))
	if got := tracker.AbsentUntil(respite.Child{Workspace: "a"}, at(205)); !got.Equal(at(225)) {
		t.Errorf("a later deletion of another child waits until %v", got.Sub(start))
	}
}

// namespace is a child that takes some seconds to go.
type namespace struct {
	respite.Child
	takes, goneAt int
	exists        bool
}

// tick plays one second, and says whether a round in it finds the namespace.
func (n *namespace) tick(tracker *respite.Tracker, now int, isRound bool) bool {
	switch {
	case n.exists && n.goneAt == 0 && isRound:
		n.goneAt = now + n.takes
		tracker.NoteDeletion(n.Child, at(now))
	case n.exists && n.goneAt != 0 && now >= n.goneAt:
		n.exists, n.goneAt = false, 0
	case !n.exists:
		n.exists = tracker.AbsentUntil(n.Child, at(now)).IsZero()
	}
	return n.exists
}

// Namespaces of several instances go at different speeds, while kcp's pauses double or quadruple.
func TestARoundOfKcpFindsTheWorkspaceEmpty(t *testing.T) {
	for seed := range uint64(300) {
		random, tracker := rand.New(rand.NewPCG(seed, 0)), respite.NewTracker()
		namespaces := make([]namespace, 1+random.IntN(20))
		for i := range namespaces {
			namespaces[i] = namespace{Child: respite.Child{Generation: int64(i)}, takes: 5 << random.IntN(7), exists: true}
		}
		for now, round, pause, remain := 0, 0, 1, true; remain; now++ {
			if now > 1800 {
				t.Fatalf("seed %d: the workspace stays, with %+v", seed, namespaces)
			}
			found := false
			for i := range namespaces {
				found = namespaces[i].tick(tracker, now, now == round) || found
			}
			if now == round {
				round, pause, remain = now+pause, min(pause<<(1+random.IntN(2)), 1000), found
			}
		}
	}
}
