package remote

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/discovery"
)

func kubeconfig(cluster, user string) []byte {
	return fmt.Appendf(nil, "clusters: [{name: c, cluster: {%s}}]\nusers: [{name: u, user: {%s}}]\ncontexts: [{name: x, context: {cluster: c, user: u}}]\n", cluster, user)
}

const (
	server = "server: 'https://host.example.org'"
	token  = "token: s3cret"
)

var rejectedKubeconfigs = map[string][]byte{
	"user.exec":                          kubeconfig(server, token+", exec: {command: sh, apiVersion: client.authentication.k8s.io/v1}"),
	"user.auth-provider":                 kubeconfig(server, token+", auth-provider: {name: oidc}"),
	"user.tokenFile":                     kubeconfig(server, "tokenFile: token"),
	"user.client-certificate:":           kubeconfig(server, "client-certificate: a.crt"),
	"user.client-key":                    kubeconfig(server, "client-key: a.key"),
	"user.client-certificate-data":       kubeconfig(server, "client-certificate-data: YQ==, client-key-data: YQ=="),
	"user.as:":                           kubeconfig(server, token+", as: admin"),
	"user.as-uid":                        kubeconfig(server, token+", as-uid: a"),
	"user.as-groups":                     kubeconfig(server, token+", as-groups: [a]"),
	"user.as-user-extra":                 kubeconfig(server, token+", as-user-extra: {a: [b]}"),
	"user.password":                      kubeconfig(server, "username: a, password: s3cret"),
	"user.token":                         kubeconfig(server, `token: "s3cret\r\nImpersonate-User: admin"`),
	"user: expected token":               kubeconfig(server, ""),
	"cluster.proxy-url":                  kubeconfig(server+", proxy-url: 'https://proxy.example.org'", token),
	"cluster.insecure-skip-tls-verify":   kubeconfig(server+", insecure-skip-tls-verify: true", token),
	"cluster.certificate-authority:":     kubeconfig(server+", certificate-authority: ca.crt", token),
	"cluster.certificate-authority-data": kubeconfig(server+", certificate-authority-data: YQ==", token),
	"cluster.server":                     kubeconfig("server: 'http://host.example.org'", token),
	"without user":                       kubeconfig("server: 'https://a:s3cret@host.example.org'", token),
	"current-context":                    append(kubeconfig(server, token), "current-context: other\n"...),
	"not a kubeconfig":                   []byte("s3cret"),
	"larger than":                        make([]byte, maxKubeconfigBytes+1),
}

func TestWhatIsNotInlineIsRejectedByName(t *testing.T) {
	for want, text := range rejectedKubeconfigs {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("expected %q and no credential, got %v", want, err)
		}
	}
}

func TestClientsFollowNoRedirectAndQuoteOnlyAStatus(t *testing.T) {
	var followed atomic.Bool
	cluster := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/moved":
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		case "/page":
			http.Error(w, "internal page", http.StatusInternalServerError)
		case "/status":
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusConflict)
			fmt.Fprint(w, `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 409, "reason": "Conflict", "message": "quoted"}`)
		default:
			followed.Store(true)
		}
	}))
	defer cluster.Close()
	authority := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cluster.Certificate().Raw}))
	config, err := Parse(kubeconfig(fmt.Sprintf("server: %q, certificate-authority-data: %s", cluster.URL, authority), token))
	if err != nil {
		t.Fatal(err)
	}
	get := func(path string) error {
		return discovery.NewDiscoveryClientForConfigOrDie(config).RESTClient().Get().AbsPath(path).Do(t.Context()).Error()
	}
	if err := get("/moved"); err == nil || followed.Load() {
		t.Errorf("the redirect was followed: %v", err)
	}
	if err := get("/page"); !apierrors.IsInternalError(err) || strings.Contains(fmt.Sprintf("%#v", err), "internal page") {
		t.Errorf("a page gives %#v", err)
	}
	if err := get("/status"); !apierrors.IsConflict(err) || err.Error() != "quoted" {
		t.Errorf("a Status gives %v", err)
	}
}

func FuzzKubeconfig(f *testing.F) {
	f.Add(kubeconfig(server, token))
	for _, text := range rejectedKubeconfigs {
		f.Add(text[:min(len(text), 1024)])
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		config, err := Parse(text)
		if err == nil && (!strings.HasPrefix(strings.ToLower(config.Host), "https://") || config.Insecure || config.ExecProvider != nil ||
			config.BearerTokenFile+config.CAFile+config.CertFile+config.KeyFile != "") {
			t.Errorf("it is taken as %v", config)
		}
	})
}
