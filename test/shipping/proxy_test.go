package shipping

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestLongPackagesUseTheAdministratorsProxy(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "rule 7 blocks "+r.Method, http.StatusForbidden)
	}))
	defer proxy.Close()
	own, err := testbed.Start(t.Context(), testbed.Options{WithoutHost: true, PlainWorkspaces: true, KropFlags: []string{"--registry-proxy=" + proxy.URL}})
	if err != nil {
		t.Fatal(err)
	}
	registry := proxy.Listener.Addr().String() // any allowed address will do
	_, err = own.Kubectl(testbed.Provider).Apply(t.Context(), `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Package
metadata: {name: shop}
spec: {source: "`+registry+`/team/shop", version: 1.0.0}`)
	if want := registry + ": the proxy answers 403 Forbidden: rule 7 blocks CONNECT"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
	if err := own.Stop(); err != nil {
		t.Error(err)
	}
}
