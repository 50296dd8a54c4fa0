package seats

import (
	"io"
	"net/http"
	"regexp"

	"github.com/kcp-dev/logicalcluster/v3"
)

// callPath finds the workspace that a call is for, and its group, namespace and resource if it has them.
var callPath = regexp.MustCompile(`/clusters/([^/]+)(?:/(?:api|apis/([^/]+))/[^/]+(?:/namespaces/([^/]+))?/([^/:]+))?`)

// Transport makes each call to kcp hold a seat until its answer begins. A shard also takes back the seat of a watch then.
func (b *Budget) Transport(next http.RoundTripper) http.RoundTripper { return &transport{b, next} }

type transport struct {
	budget *Budget
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	match := callPath.FindStringSubmatch(r.URL.Path)
	if match == nil {
		return t.next.RoundTrip(r)
	}
	target, resource, namespace := logicalcluster.Name(match[1]), Objects{Group: match[2], Resource: match[4]}, match[3]
	response, err := t.send(r, target, resource)
	query := r.URL.Query()
	if err == nil && response.StatusCode == http.StatusOK && query.Has("watch") && namespace == "" && query.Get("fieldSelector") == "" {
		response.Body = &watchBody{response.Body, t.budget.countOwnWatch(resource, r.URL.Path)}
	}
	return response, err
}

func (t *transport) send(r *http.Request, target logicalcluster.Name, resource Objects) (*http.Response, error) {
	if target.Path() == logicalcluster.Wildcard { // kcp exempts these calls
		return t.next.RoundTrip(r)
	}
	work, known := workFrom(r.Context())
	if !known { // requests may wait for what it reads
		work = Work{Tenant: target, Origin: otherController, Rank: Read}
		if r.Method != http.MethodGet {
			work.Rank = Highest
		}
	}
	if work.Writes = resource; r.Method == http.MethodGet {
		work.Writes = Objects{}
	}
	release, err := t.budget.call(r.Context(), target, work)
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close() // the other error says more
		}
		return nil, err
	}
	defer release()
	return t.next.RoundTrip(r)
}

// WrappedRoundTripper lets client-go find the connections.
func (t *transport) WrappedRoundTripper() http.RoundTripper { return t.next }

type watchBody struct {
	io.ReadCloser
	forget func()
}

// Close implements io.Closer.
func (b *watchBody) Close() error {
	b.forget()
	return b.ReadCloser.Close()
}
