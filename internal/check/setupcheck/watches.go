package setupcheck

import (
	"context"
	"net/http"
	"net/url"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/check/plainhttp"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

// trialWatch selects nothing.
const trialWatch = "?watch=true&timeoutSeconds=1&fieldSelector=metadata.name%3Dkrop-setup-check"

// checkWatches opens a watch as kubectl does.
func (a *attempt) checkWatches(ctx context.Context) Outcome {
	response, err := openWatch(ctx, a.http, a.REST.Host+"/clusters/"+a.Home+blueprintsPath+trialWatch)
	switch {
	case err != nil:
		return unable("watch blueprints", err)
	case response.StatusCode == http.StatusOK && a.sliceGroup == apiExportSlicesGroup:
		return passed("the shard forwards your watches, and counts each as a running request")
	case response.StatusCode == http.StatusOK:
		return passed("the shard forwards your watches; thousands need --watch-redirect, and a front-proxy if that is same-origin")
	case response.StatusCode == http.StatusForbidden:
		return notChecked("you may not watch blueprints in " + a.Home)
	case response.StatusCode == http.StatusTooManyRequests:
		return notChecked("the shard or krop takes no more watches now")
	}
	target, err := response.Location()
	if err != nil || target.Scheme != "https" {
		return failed("a watch gets "+quote.Text(response.Status), "Read krop's log, and check its etcd.")
	}
	if target.Host == response.Request.URL.Host {
		return followWatch(ctx, a.http, target, "Map "+kcp.ServicePrefix+"/ to krop in the users' front-proxy, and restart that.")
	}
	anonymous, err := rest.TransportFor(rest.AnonymousClientConfig(a.REST))
	if err != nil {
		return notChecked("cannot follow a redirect: " + quoted(err))
	}
	return followWatch(ctx, &http.Client{Transport: anonymous, Timeout: requestTimeout, CheckRedirect: refuseRedirect}, target,
		"Let users reach krop there, with a certificate from the CA in their kubeconfigs.")
}

// followWatch names only the server of the target, whose query has the ticket.
func followWatch(ctx context.Context, client *http.Client, target *url.URL, repair string) Outcome {
	redirects := "krop redirects watches to https://" + quote.Text(target.Host)
	repair += " Or start krop without --watch-redirect."
	switch response, err := openWatch(ctx, client, target.String()); {
	case err != nil:
		return failed(redirects+", which does not answer: "+quoted(err), repair)
	case response.StatusCode == http.StatusTooManyRequests:
		return notChecked(redirects + ", which has too many of them, or is another installation")
	case response.StatusCode != http.StatusOK:
		return failed(redirects+", which answers "+quote.Text(response.Status), repair)
	default:
		return passed(redirects)
	}
}

// openWatch returns an answer whose body is closed.
func openWatch(ctx context.Context, client *http.Client, address string) (*http.Response, error) {
	return plainhttp.Request{URL: address, IsOfUser: true}.Headers(ctx, client)
}
