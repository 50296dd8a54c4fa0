package setupcheck

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/url"
	"time"

	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/internal/check/plainhttp"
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
	address, err := url.Parse(r.address + kcp.PingPath)
	if err != nil || address.Scheme != "https" {
		return pingResult{}
	}
	// The purpose is to see a certificate that may be invalid.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, Proxy: r.REST.Proxy, DisableKeepAlives: true}
	if transport.Proxy == nil {
		transport.Proxy = http.ProxyFromEnvironment
	}
	client := &http.Client{Transport: transport, Timeout: pingTimeout, CheckRedirect: refuseRedirect}
	response, err := plainhttp.Request{URL: address.String()}.Headers(ctx, client)
	if err != nil {
		return pingResult{}
	}
	return pingResult{
		code: response.StatusCode, reachesKrop: plainhttp.IsServedByKrop(response),
		host: address.Hostname(), certificate: response.TLS.PeerCertificates[0],
	}
}
