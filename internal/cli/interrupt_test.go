package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/spf13/cobra"
)

func TestASignalEndsAReadThatHangs(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		answer, isDiscovery := map[string]string{
			"/api":    `{"versions": ["v1"]}`,
			"/apis":   `{}`,
			"/api/v1": `{"groupVersion": "v1", "resources": [{"name": "secrets", "kind": "Secret", "namespaced": true, "verbs": ["get"]}]}`,
		}[r.URL.Path]
		if !isDiscovery {
			interrupt()
			<-r.Context().Done()
			return
		}
		_, _ = fmt.Fprint(w, answer)
	}))
	defer server.Close()
	root := &cobra.Command{Use: "krop", SilenceErrors: true, SilenceUsage: true}
	AddTo(root)
	root.SetArgs([]string{"why", "secrets/a", "--server", server.URL, "--kubeconfig", os.DevNull, "--cache-dir", t.TempDir()})
	if err := root.ExecuteContext(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
