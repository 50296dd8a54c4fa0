package plane

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"
)

// deleteCounter answers deletes with a code.
type deleteCounter struct{ code, deletes int }

func (d *deleteCounter) RoundTrip(*http.Request) (*http.Response, error) {
	d.deletes++
	return &http.Response{StatusCode: d.code, Body: http.NoBody}, nil
}

func TestTheDeletesOfOneWaveShareAComparison(t *testing.T) {
	for name, test := range map[string]struct {
		pause      time.Duration
		isNextWave bool
		code, sent int
	}{
		"the next wave":              {pause: time.Millisecond, isNextWave: true, code: http.StatusOK},
		"a late delete":              {pause: sharedMaxAge, code: http.StatusOK},
		"absent in another cluster":  {code: http.StatusNotFound, sent: 1},
		"another UID in another one": {code: http.StatusConflict, sent: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				host, children := &swappable{}, &deleteCounter{code: http.StatusOK}
				_, identity, err := pinnedTo(&rest.Config{Host: "http://127.0.0.1", Transport: host, QPS: -1}, fixedPin("first"))
				if err != nil {
					t.Fatal(err)
				}
				remove := func(ctx context.Context) error {
					time.Sleep(time.Millisecond)
					response, err := pinnedHost{children, identity}.RoundTrip(httptest.NewRequestWithContext(ctx, http.MethodDelete, "/child", nil))
					if err != nil {
						return err
					}
					return response.Body.Close()
				}
				if err := remove(t.Context()); err != nil {
					t.Fatal(err)
				}
				host.comparisons.Store(0)
				ctx := context.WithValue(t.Context(), waveKey{}, time.Now())
				for range 5 {
					if err := remove(ctx); err != nil || host.comparisons.Load() != 1 {
						t.Fatalf("%d comparisons, and %v", host.comparisons.Load(), err)
					}
				}
				host.isSwapped.Store(true)
				*children = deleteCounter{code: test.code}
				if time.Sleep(test.pause); test.isNextWave {
					ctx = context.WithValue(ctx, waveKey{}, time.Now())
				}
				if err := remove(ctx); !errors.Is(err, ErrWrongHost) || children.deletes != test.sent {
					t.Errorf("got %v after %d deletes, want ErrWrongHost after %d", err, children.deletes, test.sent)
				}
			})
		})
	}
}
