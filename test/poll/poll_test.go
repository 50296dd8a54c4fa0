package poll

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAWaitEndsSoonAfterTheCheckPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		Within(time.Minute).Holds(t, "a second is over", func() bool { return time.Since(began) >= time.Second })
		if waited := time.Since(began); waited < time.Second || waited > 1130*time.Millisecond {
			t.Errorf("waited %s", waited)
		}
	})
}

func TestACostlyCheckTakesAQuarterOfTheTimeAndItsLastErrorIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := 0
		err := Within(time.Minute).Until(t.Context(), func() error {
			checks++
			time.Sleep(250 * time.Millisecond)
			return io.EOF
		})
		if !errors.Is(err, io.EOF) || checks != 61 {
			t.Errorf("%d checks: %v", checks, err)
		}
	})
}

func TestAWaitEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	err := Within(time.Hour).Until(ctx, func() error { cancel(); return io.EOF })
	if !errors.Is(err, context.Canceled) || !errors.Is(err, io.EOF) {
		t.Error(err)
	}
}

type failures struct {
	testing.TB
	text string
}

func (f *failures) Fatalf(format string, args ...any) { f.text += fmt.Sprintf(format, args...) }

func TestAWaitInVainFailsTheTestWithWhatWasSeen(t *testing.T) {
	failed := &failures{TB: t}
	Within(0).Contains(failed, "Ready", func() string { return "Pending" })
	Within(0).Holds(failed, "it is gone", func() bool { return false })
	Within(0).Succeeds(failed, func() error { return io.EOF })
	for _, want := range []string{"Ready", "Pending", "it is gone", "EOF"} {
		if !strings.Contains(failed.text, want) {
			t.Errorf("%q is not in: %s", want, failed.text)
		}
	}
}
