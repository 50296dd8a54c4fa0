package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/kcp"
)

var (
	errOpenAddress = finalError{diagnosedError{
		errors.New("a workspace without any binding to an API lists its objects, through an export and an endpoint slice of its own"),
		keepTenantsOut + "Upgrade all replicas of krop, and repair each OpenAddress that krop check names.",
	}}
	errPrivilegedShard = finalError{diagnosedError{
		errors.New("a workspace lists another provider's instances, through an endpoint slice that leads to kcp's virtual workspaces"),
		keepTenantsOut + "The shard shows its certificate to the address in any slice. Take the group system:masters out of it, or set the shard's " +
			"--virtual-resource-endpoint-client-cert-file: see docs/security.md.",
	}}
)

// impostor is what any tenant can do in its own workspace: export kinds with the names of another's, and lead them to an address of its
// choice. It leads only to the trial's provider and to krop's own export, and reads no more than names.
type impostor struct {
	*order
	virtual *server
}

// checkImpostor takes krop's refusal as the proof that kcp has followed the impostor's slice.
func (o *order) checkImpostor(ctx context.Context) (success, error) {
	i := impostor{order: o}
	err := o.await(ctx, func() (err error) {
		i.virtual, err = o.findVirtualWorkspaces(ctx)
		return err
	})
	if err != nil {
		return success{}, err
	}
	if err := i.at.createLookalike(ctx); err != nil {
		return success{}, err
	}
	ofTrials := lookalikeKind{o.from.group, "v1", trials.plural}
	if err := i.tryKrop(ctx, o.from.provider.path, o.from.exportOf(trials), ofTrials); err != nil {
		return success{}, err
	}
	for _, address := range slices.Compact([]string{o.at.virtualWorkspaces, o.at.baseURL}) {
		if err := i.tryKrop(ctx, o.Home, kcp.HomeExport, ofBlueprints); err != nil {
			return success{}, err
		}
		if err := i.tryKcp(ctx, address, ofTrials); err != nil {
			return success{}, err
		}
	}
	return success{message: "a tenant's own export and endpoint slice show nothing of another export"}, nil
}

// tryKrop leads to the addresses of an export, without their secret.
func (i impostor) tryKrop(ctx context.Context, workspace, export string, kind lookalikeKind) error {
	endpoints, err := i.endpointsOf(ctx, workspace, export)
	if err != nil {
		return err
	}
	for n, each := range endpoints {
		endpoints[n].URL = strings.Replace(each.URL, wire.SecretIn(each.URL).After(""), "", 1)
	}
	if err := i.leadTo(ctx, endpoints); err != nil {
		return err
	}
	return i.until(ctx, func() error {
		list, err := i.list(ctx, kind)
		switch {
		case len(list.Items) > 0:
			return errOpenAddress
		case isRefusalFor(export, err):
			return nil
		default:
			return pending(fmt.Errorf("kcp has not followed the impostor's slice: %w", cmp.Or(err, errors.New("the list is empty"))))
		}
	})
}

// tryKcp leads from krop's own export to the provider's virtual workspace, where a shard with the rights of an administrator gets all.
func (i impostor) tryKcp(ctx context.Context, address string, kind lookalikeKind) error {
	address += path.Join("/services/apiexport", i.from.provider.cluster, i.from.exportOf(trials))
	if err := i.leadTo(ctx, []endpoint{{URL: address, Shards: json.RawMessage(`{"matchAll":true}`)}}); err != nil {
		return err
	}
	return i.until(ctx, func() error {
		list, err := i.list(ctx, kind)
		switch {
		case len(list.Items) > 0:
			return errPrivilegedShard
		case isRefusalFor(kcp.HomeExport, err):
			return pending(errors.New("kcp has not followed the impostor's slice"))
		default:
			return ctx.Err() // each way in which kcp refuses is fine
		}
	})
}

func isRefusalFor(export string, err error) bool {
	cause, isRefusal := apierrors.StatusCause(err, v1alpha1.CauseTypeWrongAddress)
	return isRefusal && cause.Field == export
}

func (i impostor) list(ctx context.Context, kind lookalikeKind) (metav1.PartialObjectMetadataList, error) {
	all := path.Join("/services/apiexport", i.at.outsider.cluster, lookalikeName, "clusters", logicalcluster.Wildcard.String())
	return get[metav1.PartialObjectMetadataList](ctx, resource{server: i.virtual, path: path.Join(all, "apis", kind.group, kind.version, kind.plural) + "?limit=1"})
}

func (i impostor) endpointsOf(ctx context.Context, workspace, export string) ([]endpoint, error) {
	found, err := get[exportObject](ctx, i.server.resource(workspace, exportsPath).named(export))
	if err != nil {
		return nil, err
	}
	if len(found.Spec.Resources) == 0 {
		return nil, fmt.Errorf("the APIExport %s has no kinds", export)
	}
	to := found.Spec.Resources[0].Storage.Virtual.Reference
	slices := fmt.Sprintf("/apis/%s/v1alpha1/%ss", ptr.Deref(to.APIGroup, ""), strings.ToLower(to.Kind))
	slice, err := get[endpointSlice](ctx, i.server.resource(workspace, slices).named(to.Name))
	return slice.Status.Endpoints, err
}

func (i impostor) leadTo(ctx context.Context, endpoints []endpoint) error {
	var slice endpointSlice
	slice.Status.Endpoints = endpoints
	patch, err := json.Marshal(slice)
	if err != nil {
		return err
	}
	return i.at.ofOutsider(routesPath).named(lookalikeName).Patch(ctx, string(patch))
}
