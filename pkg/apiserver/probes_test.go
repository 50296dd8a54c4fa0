package apiserver_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"go.opendefense.cloud/krop/pkg/apiserver"
)

func TestProbeCachesASuccessForLongerThanAFailure(t *testing.T) {
	for result, want := range map[error]int{nil: 2, errors.New("no answer"): 20} {
		synctest.Test(t, func(t *testing.T) {
			asked := 0
			probe := apiserver.Probe("storage", func(context.Context) error { asked++; return result })
			for range 200 {
				if err := probe.Check(httptest.NewRequest(http.MethodGet, "/readyz", nil)); !errors.Is(err, result) {
					t.Errorf("got %v, want %v", err, result)
				}
				time.Sleep(10 * time.Millisecond)
			}
			if asked != want {
				t.Errorf("with the result %v, it has asked %d times in two seconds, want %d", result, asked, want)
			}
		})
	}
}

func TestProbeGivesUpBeforeTheKubeletDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		probe := apiserver.Probe("kcp", func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() })
		began := time.Now()
		if err := probe.Check(httptest.NewRequest(http.MethodGet, "/readyz", nil)); err == nil {
			t.Error("no answer counts as a good one")
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("took %s", took)
		}
	})
}

func TestLoopThatStoppedTickingIsNoticed(t *testing.T) {
	last := time.Now()
	check := apiserver.Ticking("loop", time.Minute, func() time.Time { return last })
	if err := check.Check(nil); err != nil {
		t.Error(err)
	}
	last = last.Add(-2 * time.Minute)
	if err := check.Check(nil); err == nil {
		t.Error("a loop that stands still is alive")
	}
}
