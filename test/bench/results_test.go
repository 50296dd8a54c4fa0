package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestARunReplacesOnlyWhatItMeasured so that one measure can be taken again without losing the others.
func TestARunReplacesOnlyWhatItMeasured(t *testing.T) {
	t.Chdir(t.TempDir())
	run := func(names ...string) {
		before, err := stored()
		if err != nil {
			t.Fatal(err)
		}
		r := &record{before: before}
		for _, name := range names {
			r.take(context.Background(), name, func() ([]result, error) {
				return []result{newResult(name, 1, "1ms", "2ms", float64(len(names)))}, nil
			})
		}
	}
	run("a", "b", "c")
	run("b")
	after, err := stored()
	if err != nil {
		t.Fatal(err)
	}
	ratios := map[string]float64{}
	for _, r := range after {
		ratios[r.Name] = r.Ratio
	}
	if len(after) != 3 || ratios["a"] != 3 || ratios["b"] != 1 || ratios["c"] != 3 {
		t.Errorf("stored are %v", after)
	}
}

// TestAFailureIsReportedAndOthersAreMeasured since a run takes half an hour.
func TestAFailureIsReportedAndOthersAreMeasured(t *testing.T) {
	t.Chdir(t.TempDir())
	failure := errors.New("no")
	r := &record{}
	r.take(context.Background(), "a", func() ([]result, error) { return nil, failure })
	r.take(context.Background(), "b", func() ([]result, error) { return []result{newResult("b", 1, "", "", 1)}, nil })
	if len(r.now) != 1 || !errors.Is(errors.Join(r.failures...), failure) {
		t.Errorf("results are %v, failures %v", r.now, r.failures)
	}
}

// TestRatiosAreThoseOfTurns so that a machine that becomes slower changes none.
func TestRatiosAreThoseOfTurns(t *testing.T) {
	at := func(times ...time.Duration) *sample {
		s := &sample{}
		for _, d := range times {
			s.turns = append(s.turns, turn{durations: []time.Duration{d}})
		}
		return s
	}
	r := at(2, 6, 40).against(at(1, 2, 10), "x", 1, p50)
	if !slices.Equal(r.Turns, []float64{2, 3, 4}) || r.Ratio != 3 {
		t.Errorf("the ratio is %v of %v", r.Ratio, r.Turns)
	}
}

// TestOneSlowTurnCountsForAP99 although the median of the turns would pass.
func TestOneSlowTurnCountsForAP99(t *testing.T) {
	at := func(times ...time.Duration) *sample {
		s := &sample{}
		for _, d := range times {
			s.turns = append(s.turns, turn{durations: []time.Duration{d}})
		}
		return s
	}
	r := at(10, 10, 90).tailAgainst(at(10, 10, 10), "x", 1.3)
	if text := r.String(); !strings.Contains(text, "ratio 9.00, 1.00 to 9.00 in 3 turns") || !strings.Contains(text, "missed") {
		t.Errorf("the result is %s", text)
	}
}

func TestOnlyLinearResultsMayGrowWithTheSize(t *testing.T) {
	at, p := sizes{10, 100}, probe{show: func(float64) string { return "" }}
	if r := p.result("x", at, []float64{2}, []float64{10}); r.Ratio != 0.5 || r.Aim != 1.2 {
		t.Errorf("a probe: %s", r)
	}
	steady := at.label(newResult("x", steadyAim, "10", "2", 5))
	if steady.Ratio != 5 || steady.Aim != steadyAim || steady.Krop != "10 at 100" {
		t.Errorf("a request: %s", steady)
	}
	if r := at.linear(steady); r.Ratio != 0.5 || r.Aim != 1.2 || r.Beside != "10 times 2 at 10" {
		t.Errorf("a linear request: %s", r)
	}
}

// TestANeighbourDoesNotWaitForAnswers since it would send less when the server is slow.
func TestANeighbourDoesNotWaitForAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := make(chan struct{})
		time.AfterFunc(2100*time.Millisecond, func() { close(end) })
		took, err := atRate(t.Context(), 4, end, func() error {
			time.Sleep(time.Minute)
			return nil
		})
		if want := slices.Repeat([]time.Duration{time.Minute}, 9); err != nil || !slices.Equal(took, want) {
			t.Errorf("requests took %v, with error %v", took, err)
		}
	})
}

func TestOnlyAResultWithAnAimCanMissIt(t *testing.T) {
	for aim, verdict := range map[float64]string{noAim: "", 0: " (aim: 0, missed)", 2: " (aim: 2)"} {
		want := "x: 2s, beside 1s: ratio 2.00, measured once" + verdict
		if got := newResult("x", aim, "2s", "1s", 2).String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
