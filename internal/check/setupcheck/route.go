package setupcheck

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

const (
	blueprints = "resourcegraphdefinitions"

	publishAddress = "Check that krop and kcp's cache server run, and that no shard's --shard-virtual-workspace-url begins with another's. " +
		"Then run krop bootstrap again."
)

var blueprintsPath = "/apis/" + v1alpha1.GroupVersion.String() + "/" + blueprints

// route is the way from one shard to krop.
type route struct {
	*attempt
	// shard and address, at which it looks for krop, are empty if they are unknown.
	shard, address string
	// workspace is on the shard, and has a binding to krop. Without one, the shard sends nothing to krop.
	workspace string
	// pinged caches the result of ping.
	pinged *pingResult
}

// probe makes the shard of a workspace send a read to krop, once in an attempt.
func (a *attempt) probe(ctx context.Context, workspace string) answer {
	if _, sent := a.probes[workspace]; !sent {
		a.probes[workspace] = a.send(ctx, http.MethodGet, workspace, blueprintsPath+"?limit=1&labelSelector="+kcp.LabelProbe, nil)
	}
	return a.probes[workspace]
}

// servedByKcp says that kcp has treated one of krop's kinds as an ordinary custom resource.
func (a answer) servedByKcp() bool {
	object, err := decode[metav1.TypeMeta](a)
	return err == nil && !a.servedByKrop && object.APIVersion == v1alpha1.GroupVersion.String()
}

func (r *route) target() string { return cmp.Or(r.address, "its address for krop") }

func (r *route) checkRoute(ctx context.Context) Outcome {
	if r.workspace == "" {
		return r.checkWithoutWorkspace(ctx)
	}
	switch got := r.probe(ctx, r.workspace); {
	case got.servedByKrop:
		return r.checkAnswerOfKrop(ctx, got)
	case got.servedByKcp():
		return failed("the shard serves krop's kinds from its own storage", enableGate)
	case got.code == 0, got.code == http.StatusGatewayTimeout:
		return failed("the shard gets no answer from "+r.target()+": "+quoted(got.err),
			"Check that krop's --virtual-workspaces-url has the address and port of kcp's virtual workspaces. "+
				"Restart krop if it hangs. Check that no firewall or NetworkPolicy drops the shard's connections.")
	case got.code == http.StatusBadGateway:
		return r.explainBadGateway(ctx)
	case got.code == http.StatusServiceUnavailable:
		return failed("krop is not ready: "+quoted(got.err),
			"Read krop's log. Check its --workspace, and that kcp accepts its --kubeconfig, also at --virtual-workspaces-url.")
	case got.code == http.StatusInternalServerError:
		return failed("the shard cannot look up krop's address: "+quoted(got.err), publishAddress)
	case apierrors.HasStatusCause(got.err, v1alpha1.CauseTypeWrongAddress):
		return failed("the shard reaches krop at an address that is closed", "Check that kcp's cache server runs, and that the shard reaches it.")
	case got.code == http.StatusTooManyRequests:
		return failed("the shard or krop is overloaded: "+quoted(got.err), "Run the check again when there are fewer requests.")
	case got.code == http.StatusForbidden && r.isDenied(ctx, r.workspace, "list"):
		return notChecked("you may not list blueprints in " + r.workspace)
	default:
		return failed(fmt.Sprintf("the shard sends requests to %s, where another server than this krop answers %d", r.target(), got.code),
			"Set the shard's --shard-virtual-workspace-url to krop's address, or to a router that sends "+kcp.ServicePrefix+"/ to krop. "+
				"Without that flag, the shard calls itself. On versions after kcp v0.32, set krop's --external-url instead.")
	}
}

func (r *route) checkAnswerOfKrop(ctx context.Context, got answer) Outcome {
	list, err := decode[metav1.List](got)
	if err != nil {
		return failed("the shard reaches krop, which fails: "+quoted(err), "Read krop's log, and check its etcd.")
	}
	if asker := strings.TrimPrefix(list.Continue, kcp.LabelProbe); asker != "" && r.shard != "" && asker != r.shard {
		return notChecked(fmt.Sprintf("the request in %s came through the shard %q", r.workspace, asker))
	}
	return r.checkDiscovery(ctx, "the shard reaches krop at "+r.target())
}

// explainBadGateway lists the causes that remain, since kcp's 502 is empty.
func (r *route) explainBadGateway(ctx context.Context) Outcome {
	if r.ping(ctx).code >= http.StatusBadGateway {
		return failed("the router at "+r.address+" cannot connect to krop",
			"Start krop. If it runs, check the backend and backend_server_ca of "+kcp.ServicePrefix+"/ in the router's mapping.")
	}
	return failed("the shard cannot connect to krop at "+r.target(),
		`Start krop and any router before it, or restart one that hangs. If they work, look for "proxy error" in the shard's log: `+
			"the address may be wrong, or --shard-virtual-workspace-ca-file may lack the CA of the certificate there.")
}

// checkWithoutWorkspace takes a ping only as a hint: a router may treat this machine otherwise than its shard.
func (r *route) checkWithoutWorkspace(ctx context.Context) Outcome {
	const advice = "name a provider's workspace on this shard with --provider"
	switch seen := r.ping(ctx); {
	case r.address == "" && len(r.endpoints) > 0:
		return failed("krop has published no address for the shard", publishAddress)
	case seen.code != 0 && !seen.reachesKrop:
		return notChecked(fmt.Sprintf("%s; from here, %s answers %d and does not lead to krop", advice, r.address, seen.code))
	default:
		return notChecked(advice)
	}
}
