package apiserver_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/budget"
)

// proxied is a reverse proxy before the server, as kcp is one. Its client sends no more of a body once it has the header of the
// answer. But the proxy ends the answer only after it has read more of the body. So it must not get the header alone.
type proxied struct {
	client  *http.Client
	address string
}

func (b *bed) proxied(t *testing.T, http2 bool) proxied {
	t.Helper()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: "localhost:" + b.port()})
	proxy.Transport = b.patient(t, http2).Transport
	kcp := httptest.NewUnstartedServer(proxy)
	kcp.EnableHTTP2 = true
	kcp.StartTLS()
	t.Cleanup(kcp.Close)
	return proxied{kcp.Client(), kcp.URL + base + consumer.String() + apis + "/namespaces/default/widgets"}
}

// create fails unless it is answered, to the end, with the code and the bound.
func (p proxied) create(ctx context.Context, size int, code int, bound *budget.Bound) error {
	ctx, cancel := context.WithTimeout(ctx, patience) // a client and a proxy that wait for each other do so for ever
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, p.address, strings.NewReader(widgetOf("one", size)))
	if err != nil {
		return err
	}
	response, err := p.client.Do(request)
	if err != nil {
		return err
	}
	said, err := io.ReadAll(response.Body) // kubectl does so
	err = errors.Join(err, response.Body.Close())
	if err != nil || response.StatusCode != code || !strings.Contains(string(said), bound.Of) {
		return fmt.Errorf("answered %d %s (%w), want %d and the bound %s", response.StatusCode, said, err, code, bound.Name)
	}
	return nil
}

func TestTheAnswerToABodyThatIsTooLargePassesAProxy(t *testing.T) {
	protocols(t, func(t *testing.T, http2 bool) {
		kcp := start(t).proxied(t, http2)
		for range 20 {
			if err := kcp.create(t.Context(), 4<<20, http.StatusRequestEntityTooLarge, budget.RequestBytes); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// TestTheAnswerToABodyThatIsNotReadPassesAProxy tries to hit a race: hence many requests. It runs by itself, since they need
// all cores under the race detector.
func TestTheAnswerToABodyThatIsNotReadPassesAProxy(t *testing.T) {
	b := start(t, func(o *apiserver.Options) {
		o.Limits[budget.BodySeconds] = int(patience.Seconds())
		o.Limits[budget.BodyBytes] = 4 * budget.RequestBytes.Default
	})
	b.trickle(t, b.patient(t, true), consumer, http.MethodPost) // it has all memory of its cluster
	kcp := b.proxied(t, true)
	const requests = 50
	failed := make(chan error, requests)
	for range requests {
		go func() { failed <- kcp.create(t.Context(), 2<<20, http.StatusTooManyRequests, budget.BodyBytes) }()
	}
	for range requests {
		if err := <-failed; err != nil {
			t.Error(err)
		}
	}
}
