package setupcheck

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"time"

	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/kcp"
)

// pingTimeout is short, since an address inside a cluster is often out of reach.
const pingTimeout = 5 * time.Second

// pingResult is what this machine finds at a shard's address for krop. It is empty if nothing answers.
type pingResult struct {
	code        int
	reachesKrop bool
	host        string
	certificate *x509.Certificate
}

// ping asks the route's address directly, without credentials. The answer is not verified, so it only explains a step's result.
func (r *route) ping(ctx context.Context) pingResult {
	if r.pinged == nil {
		r.pinged = ptr.To(r.sendPing(ctx))
	}
	return *r.pinged
}

func (r *route) sendPing(ctx context.Context) pingResult {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, r.address+kcp.PingPath, nil)
	if err != nil || request.URL.Scheme != "https" {
		return pingResult{}
	}
	// The purpose is to see a certificate that may be invalid.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, Proxy: r.REST.Proxy, DisableKeepAlives: true}
	if transport.Proxy == nil {
		transport.Proxy = http.ProxyFromEnvironment
	}
	response, err := (&http.Client{Transport: transport, Timeout: pingTimeout, CheckRedirect: refuseRedirect}).Do(request)
	if err != nil {
		return pingResult{}
	}
	_ = response.Body.Close() // only the headers count
	return pingResult{
		code: response.StatusCode, reachesKrop: response.Header.Get(kcp.HeaderServedBy) != "",
		host: request.URL.Hostname(), certificate: response.TLS.PeerCertificates[0],
	}
}
