package kinds_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/storage/leases"
)

// scripted counts its passes, and keeps what the last one has learned of the provider.
type scripted struct {
	*kinds.Loop
	pass     func(*scripted) error
	stored   *metav1.Time
	provider atomic.Pointer[kinds.Provider]
	passes   atomic.Int32
	closed   atomic.Bool
}

func (s *scripted) Reconcile(ctx context.Context) (time.Duration, error) {
	s.passes.Add(1)
	s.provider.Store(new(s.Provider(ctx, s.stored)))
	return 0, s.pass(s)
}

func (s *scripted) Close() { s.closed.Store(true) }

func idle(*scripted) error { return nil }

func controllerOf(t *testing.T, runtime *kinds.Runtime, stored *metav1.Time, pass func(*scripted) error) *kinds.Controller[*scripted] {
	return kinds.NewController(runtime, kinds.Options{Kind: t.Name(), Timeout: time.Minute}, func(loop *kinds.Loop) *scripted {
		return &scripted{Loop: loop, pass: pass, stored: stored}
	})
}

func follow(t *testing.T, c *kinds.Controller[*scripted], name string) *scripted {
	c.Open(t.Context())
	s, _ := c.Follow(kinds.Key{Cluster: workspace, Name: name})
	return s
}

// simulate runs a test on a simulated clock.
func simulate(t *testing.T, test func(*testing.T, *kinds.Runtime, *providers)) {
	synctest.Test(t, func(t *testing.T) {
		kcp := &providers{}
		test(t, &kinds.Runtime{Providers: kcp, GracePeriod: time.Hour}, kcp)
	})
}

func TestALoopOnlyEndsIfNoEventHasComeSinceItsPass(t *testing.T) {
	simulate(t, func(t *testing.T, runtime *kinds.Runtime, kcp *providers) {
		result := make(chan error)
		c := controllerOf(t, runtime, nil, func(*scripted) error { return <-result })
		first := follow(t, c, "a")
		follow(t, c, "a")
		result <- kinds.ErrGone
		time.Sleep(time.Second)
		if now, _ := c.Get(first.Key); now != first || first.passes.Load() != 2 {
			t.Errorf("the object may have been created again, but its loop made %d passes", first.passes.Load())
		}
		result <- kinds.ErrGone
		time.Sleep(time.Hour)
		if _, known := c.Get(first.Key); known || !first.closed.Load() || kcp.questions.Load() != 1 {
			t.Errorf("the loop of an object that is gone has stayed, with %d questions to kcp", kcp.questions.Load())
		}
	})
}

func TestRunFollowsWhatIsStoredAndClosesItsReconcilers(t *testing.T) {
	s := newStored(t)
	s.must(s.create("a"))
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	var seen *scripted
	c := controllerOf(t, s.runtime, nil, func(s *scripted) error { seen = s; stop(); return nil })
	if _, started := c.Follow(kinds.Key{}); started {
		t.Fatal("a loop has started before Open")
	}
	_ = c.Run(ctx, s.Records.ListerWatcher())
	if seen == nil || !seen.closed.Load() || c.IsOpen() {
		t.Errorf("expected a closed reconciler and controller, got %+v", seen)
	}
}

// counted sums a counter over the series of the test's kind.
func counted(t *testing.T, name string) (sum float64) {
	families, err := legacyregistry.DefaultGatherer.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			if family.GetName() == name && series.GetLabel()[0].GetValue() == t.Name() {
				sum += series.GetCounter().GetValue()
			}
		}
	}
	return sum
}

func TestAPanicIsCountedAndTriedAgain(t *testing.T) {
	panics, passes := counted(t, "krop_kind_panics_total"), counted(t, "krop_kind_passes_total")
	simulate(t, func(t *testing.T, runtime *kinds.Runtime, _ *providers) {
		follow(t, controllerOf(t, runtime, nil, func(s *scripted) error {
			if s.passes.Load() == 1 {
				panic("a bug")
			}
			return nil
		}), "a")
		time.Sleep(time.Hour)
	})
	if panics, passes = counted(t, "krop_kind_panics_total")-panics, counted(t, "krop_kind_passes_total")-passes; panics != 1 || passes != 2 {
		t.Errorf("%v panics in %v passes", panics, passes)
	}
}

func TestFailuresBackOff(t *testing.T) {
	simulate(t, func(t *testing.T, runtime *kinds.Runtime, _ *providers) {
		s := follow(t, controllerOf(t, runtime, nil, func(*scripted) error { return errors.New("down") }), "a")
		time.Sleep(20 * time.Second)
		early := s.passes.Load()
		time.Sleep(2 * time.Minute)
		if late := s.passes.Load() - early; early != 6 || late < 10 || late > 12 {
			t.Errorf("%d passes in 20 s, and %d in the next two minutes", early, late)
		}
	})
}

func TestAPassThatHangsDelaysNoOtherAndStopsTheTick(t *testing.T) {
	simulate(t, func(t *testing.T, runtime *kinds.Runtime, _ *providers) {
		stuck := make(chan error)
		c := controllerOf(t, runtime, nil, func(s *scripted) error {
			if s.Key.Name == "stuck" {
				return <-stuck
			}
			return nil
		})
		follow(t, c, "stuck")
		other := follow(t, c, "other")
		time.Sleep(5 * time.Minute)
		if age := time.Since(runtime.Tick()); age != 4*time.Minute || other.passes.Load() != 1 {
			t.Errorf("the tick is %s old, and the other object had %d passes", age, other.passes.Load())
		}
		close(stuck)
		if synctest.Wait(); time.Since(runtime.Tick()) != 0 {
			t.Error("idle loops count as stuck")
		}
	})
}

func TestIdleObjectsOfAllKindsShareOneQuestion(t *testing.T) {
	simulate(t, func(t *testing.T, runtime *kinds.Runtime, kcp *providers) {
		var all []*scripted
		for range 4 {
			c := controllerOf(t, runtime, nil, idle)
			for i := range 50 {
				all = append(all, follow(t, c, fmt.Sprint(i)))
			}
		}
		if time.Sleep(10*time.Minute + time.Second); kcp.questions.Load() != 21 {
			t.Errorf("kcp was asked %d times in ten minutes", kcp.questions.Load())
		}
		for _, s := range all {
			if s.passes.Load() != 1 {
				t.Fatalf("an idle object had %d passes", s.passes.Load())
			}
		}
	})
}

func TestLeasesWakeALoopAndOnlyTheOwnerKeepsAsking(t *testing.T) {
	simulate(t, func(t *testing.T, runtime *kinds.Runtime, kcp *providers) {
		runtime.Leases = leases.New(nil, "", "replica")
		s := follow(t, controllerOf(t, runtime, nil, idle), "a")
		if time.Sleep(time.Hour + time.Second); kcp.questions.Load() != 1 {
			t.Errorf("kcp was asked %d times", kcp.questions.Load())
		}
		for _, owned := range [][]int{{leases.SliceOf(workspace)}, nil, nil} {
			runtime.Leases.Set(owned)
			time.Sleep(time.Second)
		}
		if s.passes.Load() != 3 || kcp.questions.Load() != 2 {
			t.Errorf("%d passes and %d questions after a gain and a loss", s.passes.Load(), kcp.questions.Load())
		}
	})
}

func TestTheGracePeriodBeginsAnewAfterAReturn(t *testing.T) {
	simulate(t, func(t *testing.T, runtime *kinds.Runtime, kcp *providers) {
		s := follow(t, controllerOf(t, runtime, nil, idle), "a")
		for i, step := range []struct{ left, gone bool }{{true, false}, {false, false}, {true, false}, {true, true}} {
			kcp.left.Store(step.left)
			time.Sleep(40 * time.Minute)
			if p := s.provider.Load(); (p.LostAt != nil) != step.left || p.IsGone() != step.gone {
				t.Errorf("step %d: %+v", i, p)
			}
		}
	})
}

func TestAnEndingWorkspaceIsRemembered(t *testing.T) {
	simulate(t, func(t *testing.T, runtime *kinds.Runtime, kcp *providers) {
		s := follow(t, controllerOf(t, runtime, nil, idle), "a")
		for _, isSeen := range []bool{true, false} {
			kcp.ending.Store(isSeen)
			if time.Sleep(time.Minute); !s.provider.Load().IsGone() {
				t.Errorf("while kcp says %t: %+v", isSeen, s.provider.Load())
			}
		}
	})
}

func TestAStoredLossDeletesNothingUntilKcpConfirmsIt(t *testing.T) {
	simulate(t, func(t *testing.T, runtime *kinds.Runtime, kcp *providers) {
		kcp.hangs.Store(true)
		s := follow(t, controllerOf(t, runtime, &metav1.Time{Time: time.Now().Add(-48 * time.Hour)}, idle), "a")
		if time.Sleep(10 * time.Second); s.provider.Load().IsGone() || s.provider.Load().LostAt == nil {
			t.Errorf("without an answer: %+v", s.provider.Load())
		}
		kcp.left.Store(true)
		kcp.hangs.Store(false)
		if time.Sleep(time.Minute); !s.provider.Load().IsGone() {
			t.Errorf("with an answer: %+v", s.provider.Load())
		}
	})
}
