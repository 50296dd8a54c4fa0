package agent

import (
	"context"
	"net/http"
	"sync"
	"time"

	"k8s.io/apiserver/pkg/warning"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// requestTimeout is more than krop takes for a write.
const requestTimeout = time.Minute

// workspaceUserAgent tells krop that the agent follows the redirect of a watch on the same server. Older agents follow none.
// The part before the slash is the default field manager, and must stay.
const workspaceUserAgent = api.Name + "/same-origin"

// client talks to the cluster or to a workspace.
type client struct {
	config  *rest.Config
	objects dynamic.Interface
	raw     rest.Interface
	// metadata is for watches, and has no timeout.
	metadata metadata.Interface
}

// newClient has no rate limit: the number of workers bounds the requests, and the server knows best what it can bear.
func newClient(user *rest.Config, side instance.Side) (*client, error) {
	config := rest.CopyConfig(user)
	config.QPS, config.UserAgent, config.WarningHandlerWithContext = -1, api.Name, collectWarnings{}
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return writeTransport{next, side} })
	if side == instance.InWorkspace {
		config.UserAgent = workspaceUserAgent
	}
	watches, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	config.Timeout = requestTimeout
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	apis, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, err
	}
	return &client{config: config, objects: objects, raw: apis.RESTClient(), metadata: watches}, nil
}

// writeTransport counts writes, and keeps client-go from repeating one that is answered with Retry-After. That would hold a worker for
// 20 seconds, while the queue repeats the pass anyway.
type writeTransport struct {
	next http.RoundTripper
	side instance.Side
}

// RoundTrip implements http.RoundTripper.
func (t writeTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	isWrite := request.Method != http.MethodGet
	if isWrite {
		writes.WithLabelValues(string(t.side)).Inc()
	}
	response, err := t.next.RoundTrip(request)
	if err == nil && t.side == instance.InWorkspace {
		noteWarnings(request, response)
	}
	if err == nil && isWrite && request.Context().Value(retriesKey{}) == nil {
		response.Header.Del("Retry-After")
	}
	return response, err
}

// WrappedRoundTripper lets client-go close idle connections.
func (t writeTransport) WrappedRoundTripper() http.RoundTripper { return t.next }

type retriesKey struct{}

// withRetries lets client-go repeat the writes of a caller that has no queue.
func withRetries(ctx context.Context) context.Context {
	return context.WithValue(ctx, retriesKey{}, true)
}

// warnings are those that the requests of one context have got.
type warnings struct {
	mu    sync.Mutex
	texts []string
}

// AddWarning implements warning.Recorder.
func (w *warnings) AddWarning(_, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.texts = append(w.texts, text)
}

func withWarnings(ctx context.Context) (context.Context, *warnings) {
	collected := &warnings{}
	return warning.WithWarningRecorder(ctx, collected), collected
}

type collectWarnings struct{}

// HandleWarningHeaderWithContext implements rest.WarningHandlerWithContext.
func (collectWarnings) HandleWarningHeaderWithContext(ctx context.Context, _ int, _, text string) {
	warning.AddWarning(ctx, "", text)
}
