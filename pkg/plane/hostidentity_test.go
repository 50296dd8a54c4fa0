package plane

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/rest"
)

func TestARecentComparisonServesWithoutWaitingUntilOneFails(t *testing.T) {
	var isSwapped atomic.Bool
	host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer := `{"metadata": {"uid": "first"}}`
		if isSwapped.Load() {
			answer = `{"metadata": {"uid": "other"}}`
		}
		_, _ = w.Write([]byte(answer))
	}))
	defer host.Close()
	_, identity, err := pinnedTo(&rest.Config{Host: host.URL, QPS: -1}, fixedPin("first"))
	if err != nil {
		t.Fatal(err)
	}
	earlier := time.Now().Add(-time.Hour)
	if err := identity.verify(t.Context(), earlier); err != nil {
		t.Fatal(err)
	}

	identity.turn.TryAcquire(1) // as a comparison that hangs
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	if err := identity.verify(impatient, earlier); err != nil {
		t.Errorf("the last comparison is recent enough: %v", err)
	}
	if err := identity.verify(impatient, time.Now()); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want to wait for a new comparison", err)
	}
	identity.turn.Release(1)

	isSwapped.Store(true)
	for _, since := range []time.Time{time.Now().Add(time.Hour), earlier} {
		if err := identity.verify(t.Context(), since); !errors.Is(err, ErrWrongHost) {
			t.Errorf("since %s: got %v, want ErrWrongHost", since, err)
		}
	}
}
