package trial

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/client/offerings"
)

// A list without the first consumer's instance proves nothing by itself: kcp also answers with an empty list for a kind that it does
// not serve yet, and on another shard. So the same answer has to show the second consumer's instance.

const keepTenantsOut = "Do not let tenants use this installation. "

var (
	errConsumerLeak = finalError{diagnosedError{
		errors.New("a consumer sees the instance of another consumer"),
		keepTenantsOut + "Check that no proxy before kcp or krop caches answers or rewrites paths. If none does, report this as SECURITY.md says.",
	}}
	errClaimLeak = finalError{diagnosedError{
		errors.New("an export sees the instance of a consumer who has not accepted its claim"),
		keepTenantsOut + "Most likely this kcp takes each kind behind the export's kind of endpoint slice for public data. See " + aboutSlices,
	}}
)

// checkOnlySecond wants a list to show the second consumer's instance, and returns leak if it shows the first one's.
func (o *order) checkOnlySecond(ctx context.Context, instances resource, leak error) error {
	list, err := get[instanceList](ctx, instances)
	switch {
	case err != nil:
		return err
	case list.has(o.first.instanceName):
		return leak
	case !list.has(o.second.instanceName):
		return errors.New("the list lacks the instance that it has to show, and so proves nothing")
	default:
		return discard(o.first.instance().open(ctx)) // there was something to hide
	}
}

func (o *order) checkIsolation(ctx context.Context) (success, error) {
	instances := o.second.instances()
	return success{message: "a consumer sees its own instance, and not the other's"}, o.until(ctx,
		func() error { return o.checkOnlySecond(ctx, instances, errConsumerLeak) },
		func() error { return instances.named(o.first.instanceName).checkAbsent(ctx, errConsumerLeak) },
	)
}

// checkClaim looks through the export of useSecondAPI, whose own kind need not be served. The first consumer has rejected its
// claim, and the second accepts it.
func (o *order) checkClaim(ctx context.Context) (success, error) {
	var virtual *server
	err := o.await(ctx, func() (err error) {
		virtual, err = o.findVirtualWorkspaces(ctx)
		return err
	})
	if err != nil {
		return success{}, err
	}
	return success{message: "another export sees an instance only where its claim is accepted"}, o.await(ctx,
		func() error { return o.first.checkBound(ctx, claimants) },
		func() error { return o.second.bind(ctx, claimants, offerings.Options{Claims: offerings.ClaimsAll}) },
		func() error { return pending(o.checkViewOfClaimant(ctx, virtual)) },
	)
}

// checkViewOfClaimant lists in all workspaces, where only a label filter protects instances, and then in the first consumer's.
func (o *order) checkViewOfClaimant(ctx context.Context, virtual *server) error {
	if err := o.checkOnlySecond(ctx, o.seenBy(claimants, virtual, logicalcluster.Wildcard.String()), errClaimLeak); err != nil {
		return err
	}
	list, err := get[instanceList](ctx, o.seenBy(claimants, virtual, o.first.cluster))
	switch {
	case list.has(o.first.instanceName):
		return errClaimLeak
	case apierrors.IsForbidden(err):
		return nil
	default:
		return err
	}
}

// seenBy is the instances of a logical cluster, in the virtual workspace of a blueprint's export.
func (o *order) seenBy(b blueprint, virtual *server, cluster string) resource {
	export := path.Join("/services/apiexport", o.from.provider.cluster, o.from.exportOf(b))
	return resource{server: virtual, path: path.Join(export, "clusters", cluster, "apis", o.from.group, "v1", trials.plural)}
}

// findVirtualWorkspaces returns those of the consumers' shard. The server of the kubeconfig leads to those of one shard at most.
// It comes first, since the address that a shard advertises is often inside a cluster.
func (o *order) findVirtualWorkspaces(ctx context.Context) (*server, error) {
	if o.checkLeadsToShard(ctx, o.server) == nil {
		return o.server, nil
	}
	advertised, err := o.advertisedServer()
	if err == nil {
		err = o.checkLeadsToShard(ctx, advertised)
	}
	if err != nil {
		return nil, diagnosedError{
			fmt.Errorf("neither your server nor %s leads to the shard's virtual workspaces: %w", o.at.virtualWorkspaces, err),
			"A leak is not ruled out. Run the trial on a machine that reaches that address, with a kubeconfig whose CA and credentials are valid there.",
		}
	}
	return advertised, nil
}

// advertisedServer may get the user's credentials: only kcp's administrators write Shards, and the kubeconfig's CA verifies it.
func (o *order) advertisedServer() (*server, error) {
	if !strings.HasPrefix(o.at.virtualWorkspaces, "https://") {
		return nil, errors.New("it does not use TLS")
	}
	config := rest.CopyConfig(o.REST)
	config.Host, config.ServerName = o.at.virtualWorkspaces, ""
	return newServer(config)
}

func (o *order) checkLeadsToShard(ctx context.Context, virtual *server) error {
	list, err := get[instanceList](ctx, o.seenBy(trials, virtual, logicalcluster.Wildcard.String()))
	if err == nil && !list.has(o.first.instanceName) {
		return errors.New("the provider does not see its instances there")
	}
	return err
}
