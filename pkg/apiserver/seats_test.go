package apiserver_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"sync"
	"testing"
	"time"

	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/budget/seats"
)

func startWithSeats(t *testing.T, size int) *bed {
	t.Helper()
	b := prepare(t)
	b.seats = seats.New(budget.Limits{budget.RequestsPerShard: size}, seats.OneShard)
	config := configure(t, b.options(t))
	b.serveWidgets(t)
	b.run(t, config)
	b.waitUntil(t, "/readyz")
	return b
}

func TestOnlyTheLargestHolderOfSeatsIsRejected(t *testing.T) {
	t.Parallel()
	b := startWithSeats(t, 60)
	for err := error(nil); err == nil; {
		_, err = b.seats.Admit(seats.Work{Tenant: consumer, Rank: seats.Write(0)})
	}
	client := b.library(t)
	for name, test := range map[string]struct {
		method, cluster, agent string
		want                   int32
	}{
		"its write":          {http.MethodDelete, consumer.String(), "kubectl", http.StatusTooManyRequests},
		"its read":           {http.MethodGet, consumer.String(), "kubectl", http.StatusNotFound},
		"its nested write":   {http.MethodDelete, consumer.String(), "kcp/v1/apiexport-virtual-workspace", http.StatusNotFound},
		"kcp's deletion":     {http.MethodDelete, consumer.String(), "kcp/v1/kube-namespace-controller", http.StatusNotFound},
		"the other's writes": {http.MethodDelete, otherConsumer.String(), "kubectl", http.StatusNotFound},
	} {
		request, err := http.NewRequestWithContext(t.Context(), test.method, b.widgetURL(test.cluster), nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("User-Agent", test.agent)
		if said := ask(t, client, request); test.want == http.StatusTooManyRequests {
			expectBound(t, said, test.want, budget.RequestsPerShard)
		} else if said.Code != test.want {
			t.Errorf("%s: %d %s", name, said.Code, said.Message)
		}
	}
	scraped := httptest.NewRecorder()
	legacyregistry.Handler().ServeHTTP(scraped, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if !regexp.MustCompile(`apiserver_request_total{code="429",.*group="krop.opendefense.cloud",.*verb="DELETE"`).Match(scraped.Body.Bytes()) {
		t.Error("the alert KropOverloaded can't see the rejection")
	}
}

func TestSurplusWatchesEndCleanlyWhenReplicasJoin(t *testing.T) {
	t.Parallel()
	const watches, kept = 12, 6
	b := startWithSeats(t, 93)
	client, ended := b.library(t), make(chan error, watches)
	var reading sync.WaitGroup
	defer reading.Wait()
	for range watches {
		response, err := client.Get("https://localhost:" + b.port() + base + consumer.String() + apis + "/widgets?watch=true&resourceVersion=0")
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatal(response, err)
		}
		defer func() { _ = response.Body.Close() }()
		reading.Go(func() {
			_, err := io.Copy(io.Discard, response.Body)
			ended <- err
		})
	}
	b.seats.SetReplicas(3)
	for range watches - kept {
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(patience):
			t.Fatal("the watches stay open")
		}
	}
}
