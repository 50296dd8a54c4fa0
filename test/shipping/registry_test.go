package shipping

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// through leads a spec through a server in front of the registry. That calls before for each request, and passes it on if that returns true.
func (p provider) through(before func(http.ResponseWriter, *http.Request) bool) func(wanted string) v1alpha1.PackageSpec {
	p.t.Helper()
	files, err := bed.PKI().Server(pki.Serving, "gateway")
	must(p.t, err)
	certificate, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	must(p.t, err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: p.registry.Address()})
	proxy.Transport, err = p.registry.Transport()
	must(p.t, err)
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if before(w, r) {
			proxy.ServeHTTP(w, r)
		}
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	p.t.Cleanup(server.Close)
	address := server.Listener.Addr().String()
	p.login("gateway", address, p.registry.Password)
	return func(wanted string) v1alpha1.PackageSpec {
		spec := p.spec(wanted)
		spec.Source, spec.PullSecretRef.Name = strings.Replace(spec.Source, p.registry.Address(), address, 1), "gateway"
		return spec
	}
}

func TestLongAnOutageInTheMiddleOfAnUpgradeChangesNothing(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "outage")
	p.publish("disk 1.0.0")
	p.publish("shop 1.0.0", "disk ^1")
	last := p.publish("disk 2.0.0")
	p.publish("shop 2.0.0", "disk ^2")
	var crashed atomic.Bool
	spec := p.through(func(_ http.ResponseWriter, r *http.Request) bool {
		// By now krop has the new shop, and the manifest of its dependency.
		if strings.HasSuffix(r.URL.Path, sha256Of(last.Layer)) && !crashed.Swap(true) {
			p.registry.Kill()
		}
		return true
	})
	p.submit(spec("shop 1.0.0")).is(t, http.StatusCreated)
	p.awaitReady("shop")
	p.order("shop")

	unchanged := p.unchanged()
	p.submit(spec("shop 2.0.0")).is(t, http.StatusServiceUnavailable, "disk", "not available")
	unchanged()
	p.awaitReady("shop")
	p.awaitChild("1.0.0")

	must(t, p.registry.Start(t.Context()))
	p.submit(spec("shop 2.0.0")).is(t, http.StatusOK)
	p.awaitChild("2.0.0")
	p.has("shop", "disk 2.0.0, shop 2.0.0")
}

// It runs alone, since it ends krop.
func TestARestartAndARollbackNeedNoRegistry(t *testing.T) {
	p := newInstaller(t, "offline")
	p.publish("disk 1.0.0")
	p.publish("shop 1.0.0", "disk ^1")
	p.install("shop ^1")
	p.order("shop")
	p.publish("disk 2.0.0")
	p.publish("shop 2.0.0", "disk ^2")

	p.submit(p.spec("shop ^2")).is(t, http.StatusOK)
	bed.Krop.Kill()
	p.registry.Kill()
	must(t, bed.Krop.Start(t.Context()))
	p.awaitChild("2.0.0")
	p.awaitReady("shop")

	p.run("kubectl delete secret registry; krop rollback package/shop")
	p.awaitChild("1.0.0")
	p.awaitReady("shop")
	p.has("shop", "disk 1.0.0, shop 1.0.0")
	p.run("kubectl get rgd disks -o jsonpath={.spec.resources[0].template.data.version}", "1.0.0")

	p.run("kubectl delete rgd disks")
	p.await("kubectl get rgd disks -o jsonpath={.spec.resources[0].template.data.version}", "1.0.0")
}

func TestLongARegistryNeedsCredentialsACertificateAndAnAllowedAddress(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "access")
	p.publish("shop 1.0.0")
	p.login("wrong", p.registry.Address(), "guessed")
	// This server is on the loopback interface too, but --allowed-addresses lacks its address.
	forbidden, err := net.Listen("tcp", "127.0.0.2:0")
	must(t, err)
	t.Cleanup(func() { _ = forbidden.Close() })
	var reached atomic.Bool
	go func() {
		if connection, err := forbidden.Accept(); err == nil {
			reached.Store(true)
			_ = connection.Close()
		}
	}()
	redirected := p.through(func(w http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/blobs/") {
			http.Redirect(w, r, "https://"+forbidden.Addr().String()+r.URL.Path, http.StatusTemporaryRedirect)
			return false
		}
		return true
	})

	unchanged := p.unchanged()
	for _, c := range []struct {
		change func(*v1alpha1.PackageSpec)
		want   string
	}{
		{func(s *v1alpha1.PackageSpec) { s.PullSecretRef = nil }, "denies access"},
		{func(s *v1alpha1.PackageSpec) { s.PullSecretRef.Name = "wrong" }, "denies access"},
		{func(s *v1alpha1.PackageSpec) { s.CA = "" }, "not trusted"},
		{func(s *v1alpha1.PackageSpec) { s.Source = forbidden.Addr().String() + "/shop" }, "not allowed"},
		{func(s *v1alpha1.PackageSpec) { *s = redirected("shop ^1") }, "not allowed"},
	} {
		spec := p.spec("shop ^1")
		c.change(&spec)
		p.submit(spec).is(t, http.StatusUnprocessableEntity, c.want)
	}
	unchanged()
	if reached.Load() {
		t.Error("krop has connected to an address that is not allowed")
	}
}
