package seats

import (
	"net/http"
	"regexp"

	"github.com/kcp-dev/logicalcluster/v3"
)

// workspacePath finds the workspace that a call is for. Calls for all workspaces of a shard hold no seat there.
var workspacePath = regexp.MustCompile(`/clusters/([^/]+)`)

// Transport makes each call to kcp hold a seat until its answer begins. A shard also takes back the seat of a watch then.
func (b *Budget) Transport(next http.RoundTripper) http.RoundTripper { return &transport{b, next} }

type transport struct {
	budget *Budget
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	match := workspacePath.FindStringSubmatch(r.URL.Path)
	if match == nil || match[1] == logicalcluster.Wildcard.String() {
		return t.next.RoundTrip(r)
	}
	target := logicalcluster.Name(match[1])
	work, known := workFrom(r.Context())
	if !known { // another controller's; requests may wait for what it reads
		work = Work{Tenant: target, Origin: Background, Rank: Read}
		if r.Method != http.MethodGet {
			work.Rank = Highest
		}
	}
	release, err := t.budget.call(r.Context(), target, work.calls())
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
