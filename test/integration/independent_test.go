package integration

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// lossyTransport loses some requests.
type lossyTransport struct {
	http.RoundTripper
	loses func(*http.Request) bool
}

func (l lossyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if l.loses(r) {
		return nil, errors.New("lost")
	}
	return l.RoundTripper.RoundTrip(r)
}

// throughLossyProxy starts a krop whose requests to kcp are answered with 502 if they are lost.
func throughLossyProxy(t *testing.T, loses func(*http.Request) bool) testbed.StartOption {
	t.Helper()
	admin, err := bed.Config(testbed.Admin)
	must(t, err)
	kcp, err := url.Parse(admin.Host)
	must(t, err)
	unarmed := &killer{proxy: &httputil.ReverseProxy{
		FlushInterval: -1,
		Transport:     lossyTransport{&http.Transport{TLSClientConfig: asKrop(t), ForceAttemptHTTP2: true}, loses},
		Rewrite:       func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: kcp.Scheme, Host: kcp.Host}) },
		ErrorHandler:  func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}}
	unarmed.listen(t)
	file := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters: map[string]*clientcmdapi.Cluster{"kcp": {Server: unarmed.url, CertificateAuthority: bed.PKI().CAFile(pki.Serving)}},
		Contexts: map[string]*clientcmdapi.Context{"kcp": {Cluster: "kcp"}}, CurrentContext: "kcp",
	}, file))
	return testbed.WithFlags("--kubeconfig="+file, "--virtual-workspaces-url="+unarmed.url)
}

// runKropWith restarts krop with an option until the test ends.
func runKropWith(t *testing.T, option testbed.StartOption) {
	t.Helper()
	must(t, bed.Krop.Stop())
	t.Cleanup(func() { // the test's context has ended by then
		bed.Krop.Kill()
		must(t, bed.Krop.Start(context.Background()))
	})
	must(t, bed.Krop.Start(t.Context(), option))
}

// declaresUse creates the bundle "used" with a Usage.
func (a actor) declaresUse(fields string) {
	a.t.Helper()
	a.kubectl("krop", "bind", "root:krop:usages.krop.opendefense.cloud")
	a.create(bundle("used", nil))
	a.applies(`{apiVersion: krop.opendefense.cloud/v1alpha1, kind: Usage, metadata: {name: needed}, spec: {` + fields +
		`, of: {apiVersion: test.example.org/v1alpha1, kind: Bundle, resourceRef: {namespace: default, name: used}}}}`)
}

func TestLowerLimitsStopNeitherRevisionsNorDeletes(t *testing.T) {
	alone(t)
	provider, owner, other := theOffers(t), newUser(t, "granger"), newUser(t, "hutter")
	edit := func(kind string, count int) string {
		var resources []string
		for i := range count {
			resources = append(resources, mapResource(fmt.Sprint("id: r", i), fmt.Sprint(i), "hay"))
		}
		return editOf(kind, "rollout: {strategy: Manual}", resources...)
	}
	provider.submits(edit("Grange", 5)+"---"+edit("Hut", 1), true)
	must(t, errors.Join(bindOfferings(t.Context(), owner.user, "granges"), bindOfferings(t.Context(), other.user, "huts")))
	owner.makesOwn("Grange", "old")
	other.makesOwn("Hut", "unrelated")
	provider.submits(edit("Grange", 2), true)
	runKropWith(t, testbed.WithFlags("--max-resources=3"))

	other.delete(authored("huts"), "unrelated")
	eventually(t, "the other tenant's instance is gone", func() error { return other.missing(authored("huts"), "unrelated") })
	owner.delete(configMaps, "old-4")
	owner.awaitsField(configMaps, "old-4", "hay", "data", "text")
	owner.patch(authored("granges"), "old", `{"metadata":{"annotations":{"kro.run/graph-revision":"latest"}}}`)
	eventually(t, "the instance leaves its revision", func() error { return owner.missing(configMaps, "old-4") })
	provider.submits(edit("Grange", 4), false, "--max-resources")
}

func TestAnotherTenantCanNotVoidAUsage(t *testing.T) {
	t.Parallel()
	consumer := newConsumer(t, "unvoided")
	consumer.declaresUse("by: {apiVersion: " + authoringGroup + "/v1alpha1, kind: Namesake, resourceRef: {namespace: default, name: app}}")
	consumer.isProtected(bundles, "used", "says Usage needed")
	theOffers(t).submits(editOf("Namesake", ""), true)
	consumer.isProtected(bundles, "used", "says Usage needed")
}

func TestUsagesProtectWhileTheirExportCanNotBeRead(t *testing.T) {
	alone(t)
	consumer := newConsumer(t, "unreadusage")
	consumer.declaresUse("reason: it is audited")
	var lost atomic.Int32
	runKropWith(t, throughLossyProxy(t, func(r *http.Request) bool {
		return strings.HasSuffix(r.URL.Path, "/apiexports/usages.krop.opendefense.cloud") && lost.Add(1) > 0
	}))
	eventually(t, "the Usage protects, and krop tries again", func() error {
		err := consumer.in(bundles).Delete(t.Context(), "used", metav1.DeleteOptions{})
		if err == nil {
			t.Fatal("the instance is deleted")
		}
		if !apierrors.IsConflict(err) || lost.Load() < 2 {
			return fmt.Errorf("after %d failed reads: %w", lost.Load(), err)
		}
		return nil
	})
}
