package setup

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

func TestLongCheckFindsWrongFlagsWithKropInFront(t *testing.T) {
	i := install(t, testbed.Options{})
	t.Run("krop hangs", func(t *testing.T) {
		i.Krop.Pause()
		i.fails(t, "route root", "hangs")
	})
	t.Run("another server gets no credentials", i.testCredentials)
	notKcp := httptest.NewServer(http.NotFoundHandler())
	defer notKcp.Close()
	tomorrow, yesterday := time.Now().AddDate(0, 0, 1), time.Now().AddDate(0, 0, -1)
	for _, fault := range []struct {
		name, step, named string
		flags             []string
	}{
		{"shard name", "certificates root", "--shard-names", []string{"--shard-names=another"}},
		{"client CA", "certificates root", "--client-ca-file", []string{"--client-ca-file=" + i.PKI().CAFile(pki.Etcd)}},
		{"untrusted certificate", "certificates root", "--shard-virtual-workspace-ca-file", selfSigned(t, "localhost", tomorrow)},
		{"certificate for another name", "certificates root", "for the name localhost", selfSigned(t, "krop.example.org", tomorrow)},
		{"expired certificate", "certificates root", "Renew", selfSigned(t, "localhost", yesterday)},
		{"address of the virtual workspaces", "route root", "--virtual-workspaces-url", []string{"--virtual-workspaces-url=https://" + notKcp.Listener.Addr().String()}},
		{"krop's credentials", "route root", "--kubeconfig", []string{i.kubeconfig(t, wrongToken)}},
	} {
		t.Run(fault.name, func(t *testing.T) {
			restart(t, i.Krop, fault.flags...)
			i.fails(t, fault.step, fault.named)
		})
	}
	t.Run("--wait covers a start", func(t *testing.T) {
		restart(t, i.Krop)
		if got, code := i.krop(t, "check", "--setup", "--wait="+patience.String()); code != 0 {
			t.Errorf("%+v", got)
		}
	})
	t.Run("kcp", i.testFlagsOfKcp)
}

func (i installation) testFlagsOfKcp(t *testing.T) {
	i.KCP.Kill()
	i.fails(t, "kcp", "kcp runs")
	restart(t, i.KCP, "--shard-virtual-workspace-url=https://"+i.KCP.Address())
	i.fails(t, "route root", "Set the shard's --shard-virtual-workspace-url")
	i.Krop.Kill()
	restart(t, i.KCP, "--feature-gates=CacheAPIs=false")
	i.fails(t, "feature-gate", "its own storage")
	i.fails(t, "feature-gate", "apply again")

	i.KCP.Kill()
	must(t, i.KCP.Start(t.Context(), testbed.WithFlags("--feature-gates=CacheAPIs=false", "--embedded-etcd-directory="+i.DataDir("empty"))))
	i.fails(t, "feature-gate", "cache.kcp.io")
}

// testCredentials puts a server at krop's address. The shard does not trust it, so all requests are those of the check.
func (i installation) testCredentials(t *testing.T) {
	i.Krop.Kill()
	listener, err := net.Listen("tcp", i.Krop.Address())
	must(t, err)
	var asked atomic.Bool
	server := &httptest.Server{Listener: listener, TLS: &tls.Config{ClientAuth: tls.RequestClientCert}}
	server.Config = &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		asked.Store(true)
		if len(r.TLS.PeerCertificates) > 0 || r.Header.Get("Authorization") != "" {
			t.Errorf("%s came with credentials", r.URL)
		}
	})}
	server.StartTLS()
	defer server.Close()
	i.fails(t, "route root", "cannot connect", i.kubeconfig(t, func(_ *clientcmdapi.Cluster, user *clientcmdapi.AuthInfo) { user.Token = "secret" }))
	if !asked.Load() {
		t.Error("the check has not looked at krop's address")
	}
}

func TestLongCheckFindsFaultsOfRoutersAndShards(t *testing.T) {
	i := install(t, testbed.Options{Topology: testbed.Sharded, SeparateVirtualWorkspaces: true})
	second := i.Shard(testbed.SecondShard)
	unchecked := []string{"certificates " + second.Name, "route " + second.Name, "provider"}
	i.passes(t, nil, withProvider)
	if report := i.passes(t, unchecked); strings.Contains(report.String(), "does not lead to krop") {
		t.Error("the check suspects a router that works")
	}

	// The root shard shows system:masters to the address in any slice, and its router passes that on.
	i.trialFails(t, map[string]string{"impostor root": "system:masters", "impostor " + second.Name: "system:masters"}, withTrial)

	must(t, second.Route(t.Context(), testbed.Unrouted))
	i.fails(t, "route "+second.Name, "/services/krop/", withProvider)
	i.await(t, func(report *setupcheck.Report) bool {
		return report.Failure() == nil && strings.Contains(report.String(), "does not lead to krop")
	}, nil)
	second.Router.Kill()
	i.fails(t, "route "+second.Name, "cannot connect", withProvider)
	i.passes(t, unchecked) // an address that is out of reach is no failure
	restart(t, i.Krop, "--shard-router-names=another")
	i.fails(t, "certificates root", "--shard-router-names")
	i.Krop.Kill()
	i.fails(t, "route root", "backend_server_ca")
}

// selfSigned returns the flags for a serving certificate that nobody trusts.
func selfSigned(t *testing.T, name string, expires time.Time) []string {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	template := &x509.Certificate{DNSNames: []string{name}, NotBefore: expires.AddDate(0, -1, 0), NotAfter: expires}
	template.Subject.CommonName = name
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	write := func(kind string, content []byte) string {
		file := filepath.Join(t.TempDir(), "pem")
		must(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}), 0o600))
		return file
	}
	return []string{"--tls-cert-file=" + write("CERTIFICATE", certificate), "--tls-private-key-file=" + write("PRIVATE KEY", key)}
}
