package plane

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"
)

// failing is a host that can be down, and whose webhook fails each write.
type failing struct {
	swappable
	isDown atomic.Bool
}

func (f *failing) RoundTrip(request *http.Request) (*http.Response, error) {
	if f.isDown.Load() {
		return nil, syscall.ECONNREFUSED
	}
	response, err := f.swappable.RoundTrip(request)
	if request.Method != http.MethodGet {
		response.StatusCode = http.StatusInternalServerError
	}
	return response, err
}

func TestTheReturnOfTheHostIsNoticedOnceAndSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := &failing{}
		_, identity, err := pinnedTo(&rest.Config{Host: "http://127.0.0.1", Transport: host, QPS: -1}, fixedPin("first"))
		if err != nil {
			t.Fatal(err)
		}
		identity.failed = make(chan struct{}, 1)
		var returns atomic.Int32
		go identity.onReturn(t.Context(), func() { returns.Add(1) })
		write := func() {
			if response, err := (pinnedHost{host, identity}).RoundTrip(httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/child", nil)); err == nil {
				_ = response.Body.Close()
			}
		}
		expect := func(after time.Duration, want int32, what string) {
			t.Helper()
			time.Sleep(after)
			if returns.Load() != want {
				t.Errorf("%s: %d returns, want %d", what, returns.Load(), want)
			}
		}

		expect(time.Minute, 0, "at rest")
		if host.comparisons.Load() != 0 {
			t.Error("the host is asked although nothing has failed")
		}
		write()
		expect(time.Minute, 0, "after the failure of a webhook")
		host.isDown.Store(true)
		write()
		expect(time.Minute, 0, "during the outage")
		host.isDown.Store(false)
		expect(3*time.Second, 1, "after the outage")
		expect(time.Minute, 1, "later")
	})
}
