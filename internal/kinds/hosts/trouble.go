package hosts

import (
	"net/http"
	"time"

	"k8s.io/client-go/transport"
)

// slowCall is how long a call may wait for the beginning of its answer before krop probes the cluster.
const slowCall = time.Second

// reportingTrouble returns a transport that calls report if a cluster may be down, or may no longer take the credentials.
func reportingTrouble(report func()) transport.WrapperFunc {
	return func(next http.RoundTripper) http.RoundTripper { return troubleReporter{next, report} }
}

type troubleReporter struct {
	next   http.RoundTripper
	report func()
}

// RoundTrip implements http.RoundTripper.
func (t troubleReporter) RoundTrip(request *http.Request) (*http.Response, error) {
	slow := time.AfterFunc(slowCall, t.report)
	defer slow.Stop()
	response, err := t.next.RoundTrip(request)
	if err != nil && request.Context().Err() == nil ||
		err == nil && (response.StatusCode == http.StatusUnauthorized || response.StatusCode >= http.StatusBadGateway) {
		t.report()
	}
	return response, err
}
