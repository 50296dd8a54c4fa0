package cli

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/rest"
)

// hangingKrop answers what krop move asks. Some time after it has begun, requests whose path has the suffix hang until the test has ended.
type hangingKrop struct {
	suffix string
	after  time.Duration
	begun  time.Time
	ended  <-chan struct{}
}

func (k *hangingKrop) RoundTrip(request *http.Request) (*http.Response, error) {
	if strings.HasSuffix(request.URL.Path, k.suffix) && time.Since(k.begun) >= k.after {
		select {
		case <-request.Context().Done():
			return nil, request.Context().Err()
		case <-k.ended:
		}
	}
	const version = `"krop.opendefense.cloud/v1alpha1"`
	answer, code := "{}", http.StatusNotFound
	for suffix, body := range map[string]string{
		"/apis":     `{"groups": [{"name": "krop.opendefense.cloud", "versions": [{"groupVersion": ` + version + `, "version": "v1alpha1"}]}]}`,
		"/v1alpha1": `{"groupVersion": ` + version + `, "resources": [{"name": "resourcegraphdefinitions", "kind": "ResourceGraphDefinition", "shortNames": ["rgd"]}]}`,
		"/shop": `{"apiVersion": ` + version + `, "kind": "ResourceGraphDefinition", "metadata": {"name": "shop", "annotations": {"kcp.io/cluster": "p"}},
			"spec": {"schema": {"apiVersion": "v1"}}, "status": {"exportedAPI": "shops.example.org"}}`,
		"/shops": `{"apiVersion": "example.org/v1", "kind": "ShopList", "items": [
			{"metadata": {"name": "a", "annotations": {"kcp.io/cluster": "c"}}, "status": {"composition": {"host": "eu"}}}]}`,
		"/hosts/us": `{"apiVersion": ` + version + `, "kind": "Host", "metadata": {"annotations": {"krop.opendefense.cloud/move": "{\"to\": \"us\"}"}}}`,
	} {
		if strings.HasSuffix(request.URL.Path, suffix) {
			answer, code = body, http.StatusOK
		}
	}
	header := http.Header{"Content-Type": {"application/json"}}
	return &http.Response{StatusCode: code, Header: header, Body: io.NopCloser(strings.NewReader(answer)), Request: request}, nil
}

func TestAMoveKeepsItsTimeoutWhereverKropHangs(t *testing.T) {
	for name, c := range map[string]struct {
		krop hangingKrop
		says string
	}{
		"discovery": {hangingKrop{suffix: "/v1alpha1"}, "within 5s"},
		"blueprint": {hangingKrop{suffix: "/shop"}, "within 5s"},
		"instance":  {hangingKrop{suffix: "/shops"}, "within 5s"},
		"request":   {hangingKrop{suffix: "/hosts/us"}, "within 5s"},
		"waiting":   {hangingKrop{suffix: "/shops", after: 2 * time.Second}, `it is assigned to host "eu"`},
	} {
		t.Run(name, func(t *testing.T) {
			kubectl := genericclioptions.NewConfigFlags(true)
			kubectl.APIServer, kubectl.KubeConfig, kubectl.CacheDir = new("http://localhost/clusters/p"), new(os.DevNull), new(t.TempDir())
			kubectl.WrapConfigFn = func(config *rest.Config) *rest.Config {
				config.Transport = &c.krop
				return config
			}
			synctest.Test(t, func(t *testing.T) {
				c.krop.begun, c.krop.ended = time.Now(), t.Context().Done()
				o := &moveOptions{out: io.Discard, to: "us", timeout: 5 * time.Second}
				err := o.run(t.Context(), kubectl, []string{"rgd/shop", "c/a"})
				if took := time.Since(c.krop.begun); took != o.timeout || err == nil || !strings.Contains(err.Error(), c.says) {
					t.Errorf("after %s: %v", took, err)
				}
			})
		})
	}
}
