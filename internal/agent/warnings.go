package agent

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/instance"
)

// maxWarnings bounds the events that the warnings of one pass cause.
const maxWarnings = 5

// passWarnings are what the workspace has warned of during one pass. No user waits for these answers, so they become events.
type passWarnings struct {
	mu sync.Mutex
	// ofReads are about the whole API, such as its deprecation. The webhook passes those on.
	ofReads, ofWrites []string
}

type passWarningsKey struct{}

// noteWarnings is called with each answer of a workspace.
func noteWarnings(request *http.Request, response *http.Response) {
	w, isPass := request.Context().Value(passWarningsKey{}).(*passWarnings)
	if !isPass || request.URL.Query().Has("dryRun") {
		return
	}
	headers, _ := utilnet.ParseWarningHeaders(response.Header.Values("Warning")) // malformed ones are left out
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, header := range headers {
		switch {
		case slices.Contains(w.ofReads, header.Text), slices.Contains(w.ofWrites, header.Text):
		case request.Method == http.MethodGet:
			w.ofReads = append(w.ofReads, header.Text)
		case response.StatusCode < http.StatusMultipleChoices && len(w.ofWrites) < maxWarnings:
			w.ofWrites = append(w.ofWrites, header.Text)
		}
	}
}

// syncAndWarn makes a pass, and records the warnings of its writes.
func (s *session) syncAndWarn(key instance.Key, memory *instance.Memory, observe instance.Observer) instance.Outcome {
	var (
		warned passWarnings
		first  sync.Once
		local  *unstructured.Unstructured
	)
	outcome := s.kind.Sync(context.WithValue(s.ctx, passWarningsKey{}, &warned), key, memory, func(side instance.Side, object *unstructured.Unstructured) {
		first.Do(func() { local = object }) // a pass begins with the local instance
		observe(side, object)
	})
	if local == nil {
		return outcome
	}
	for _, text := range warned.ofWrites {
		if err := s.kind.RecordWarning(s.ctx, local, text); err != nil {
			klog.FromContext(s.ctx).V(1).Info("a warning is not recorded", "instance", key.String(), "err", err)
		}
	}
	return outcome
}
