package kubeconfig

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"
)

func contentOf(server, user string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
clusters: [{name: c, cluster: {server: %q, insecure-skip-tls-verify: true}}], users: [{name: u, user: {%s}}]}`, server, user)
}

func TestClientsUseTheLastGoodFile(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if token == "expired" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, token)
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(file, []byte(contentOf(server.URL, "token: expired")), 0o600))
	config, err := Load(file)
	must(t, err)
	client, err := rest.HTTPClientFor(config)
	must(t, err)
	if _, err := client.Get(config.Host); !errors.Is(err, ErrRejected) {
		t.Errorf("a 401 is %v, want ErrRejected", err)
	}
	transport := config.Transport.(withoutUnauthorized).next.(*reloading)
	for _, step := range []struct{ name, content, want string }{
		{"renewed", contentOf(server.URL, "token: second"), "second"},
		{"empty", "", "second"},
		{"no kubeconfig", "apiVersion: secret/secret/secret", "second"},
		{"no credentials", contentOf(server.URL, ""), "second"},
		{"broken certificate", contentOf(server.URL, "client-certificate-data: YQ==, client-key-data: YQ=="), "second"},
		{"another server", contentOf(server.URL+"/other", "token: secret"), "second"},
		{"repaired", contentOf(server.URL, "token: third"), "third"},
	} {
		must(t, os.WriteFile(file, []byte(step.content), 0o600))
		transport.readAt = time.Time{}
		response, err := client.Get(config.Host)
		must(t, err)
		sent, err := io.ReadAll(response.Body)
		must(t, errors.Join(err, response.Body.Close()))
		if string(sent) != step.want || strings.Contains(transport.problem, "secret") {
			t.Errorf("%s: sent %q, want %q; logged %q", step.name, sent, step.want, transport.problem)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
