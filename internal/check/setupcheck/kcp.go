package setupcheck

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"regexp"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/version"

	"go.opendefense.cloud/krop/pkg/message/quote"
)

const (
	bindingsPath = "/apis/apis.kcp.io/v1alpha2/apibindings"

	useAdministrator = "Use the kubeconfig of an administrator of kcp."
	enableGate       = "Start each shard of kcp with --feature-gates=CacheAPIs=true. Then apply again what was created meanwhile: krop has not stored it."
)

// testedKcp are the lines of releases that krop has run on.
const testedKcp = "v0.32 and v0.33"

var (
	// testedVersion does not match a build from between two releases.
	testedVersion = regexp.MustCompile(`\+kcp-v0\.3[23]\.\d+$`)
	// unsafeVersion lets any tenant export the cached resource that has a provider's endpoint slices, or takes "*" in a claim otherwise.
	unsafeVersion = regexp.MustCompile(`\+kcp-v0\.33\.[0-4]$`)
)

func (a *attempt) checkKcp(ctx context.Context) Outcome {
	info, err := get[version.Info](ctx, a, rootWorkspace, "/version")
	var untrusted *tls.CertificateVerificationError
	switch {
	case err == nil && unsafeVersion.MatchString(info.GitVersion):
		return failed(fmt.Sprintf("%s runs %s, on which krop can't keep tenants apart", a.REST.Host, quote.Text(info.GitVersion)), "Upgrade kcp to v0.33.5 or later.")
	case err == nil:
		outcome := passed(fmt.Sprintf("%s runs %s", a.REST.Host, quote.Text(info.GitVersion)))
		if !testedVersion.MatchString(info.GitVersion) {
			outcome.Warning = "krop is tested with kcp " + testedKcp + ", and not with this version. See docs/tested.md."
		}
		return outcome
	case errors.As(err, &untrusted):
		return failed(a.REST.Host+": "+quoted(err), "Put kcp's CA into the kubeconfig, and use a host name that kcp's certificate has.")
	case apierrors.IsUnauthorized(err), apierrors.IsForbidden(err):
		return failed(a.REST.Host+" rejects you: "+quoted(err),
			useAdministrator+" If all users are rejected, check that kcp's --requestheader-* flags still accept its front-proxy.")
	default:
		return failed(a.REST.Host+" does not answer as kcp: "+quoted(err), "Check that kcp runs, and that the server in the kubeconfig is kcp.")
	}
}

// checkFeatureGate goes by the gate's effects, since kcp does not publish its gates.
func (a *attempt) checkFeatureGate(ctx context.Context) Outcome {
	switch got := a.probe(ctx, a.Home); {
	case got.servedByKrop:
		return passed("CacheAPIs is on")
	case got.servedByKcp():
		return failed("CacheAPIs is off: kcp serves krop's kinds from its own storage", enableGate)
	}
	// With the gate, the root shard creates this binding when it starts. It never removes it.
	bindings, err := get[apiBindingList](ctx, a, rootWorkspace, bindingsPath)
	if err != nil {
		return unable("list the APIBindings in root", err)
	}
	if !slices.ContainsFunc(bindings.Items, func(binding apiBinding) bool {
		return binding.Spec.Reference.Export.Name == "cache.kcp.io"
	}) {
		return failed("CacheAPIs is off: the workspace root has no binding to cache.kcp.io", enableGate)
	}
	return passed("the root shard has started with CacheAPIs at least once")
}
