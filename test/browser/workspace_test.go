package browser_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/ui"
	"go.opendefense.cloud/krop/test/browser"
)

// workspace answers from testdata/workspace.yaml. It has states that take long to bring about, and failures that have to be forced.
type workspace struct {
	// answers are by the last part of the request's path.
	answers map[string]json.RawMessage
	// refusal is the status code of all answers, unless it is 0.
	refusal atomic.Int32
	// losesAnswers ends the connection after a write.
	losesAnswers atomic.Bool
	// stopUI ends krop ui.
	stopUI context.CancelFunc
	// address is that of the page.
	address string
}

func serveWorkspace(t *testing.T) *workspace {
	t.Helper()
	w := &workspace{}
	text, err := os.ReadFile("testdata/workspace.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &w.answers); err != nil {
		t.Fatal(err)
	}
	kcp := httptest.NewServer(w)
	t.Cleanup(kcp.Close)
	server, err := ui.Listen(ui.Config{
		REST: &rest.Config{Host: kcp.URL + "/clusters/root:platform"}, AllowWrites: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	go func() { _ = server.Serve(ctx) }() // the page shows a failure
	w.stopUI, w.address = stop, server.URL()
	return w
}

func (w *workspace) open(t *testing.T, route string) *browser.Page {
	t.Helper()
	return browser.Open(t, w.address+"#/"+route)
}

func (w *workspace) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	out.Header().Set("Content-Type", "application/json")
	query := r.URL.Query()
	answer, isKnown := w.answers[path.Base(r.URL.Path)]
	switch code := int(w.refusal.Load()); {
	case code != 0:
		out.WriteHeader(code)
	case r.Method != http.MethodGet && w.losesAnswers.Load() && !query.Has("dryRun"):
		panic(http.ErrAbortHandler)
	case r.Method != http.MethodGet:
		body, _ := io.ReadAll(r.Body)
		_, _ = out.Write(body) // the page shows a failure
	case !isKnown:
		out.WriteHeader(http.StatusNotFound)
	case query.Has("watch"):
		_ = http.NewResponseController(out).Flush()
		<-r.Context().Done()
	case answer[0] == '[':
		fmt.Fprintf(out, `{"apiVersion": "v1", "kind": "List", "items": %s}`, selected(answer, query.Get("fieldSelector")))
	default:
		_, _ = out.Write(answer)
	}
}

// selected knows only the selector for a name.
func selected(list json.RawMessage, selector string) []byte {
	name, isByName := strings.CutPrefix(selector, "metadata.name=")
	var items []json.RawMessage
	if !isByName || json.Unmarshal(list, &items) != nil {
		return list
	}
	for _, item := range items {
		var object struct{ Metadata struct{ Name string } }
		if json.Unmarshal(item, &object) == nil && object.Metadata.Name == name {
			return fmt.Appendf(nil, "[%s]", item)
		}
	}
	return []byte("[]")
}
