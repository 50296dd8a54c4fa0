package kcp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// HeaderServedBy is on every answer that krop gives to a shard. kcp passes it on, so whoever sees it knows
// that krop has answered, and not kcp from a storage of its own.
const HeaderServedBy = "X-Krop-Served-By"

// ErrNotRouted says that kcp answers requests for a kind itself that it should send to krop. Its feature gate
// CacheAPIs is off, or was when the export was first bound.
var ErrNotRouted = errors.New("kcp does not route the kind to krop; is its feature gate CacheAPIs on?")

// Observe records that a shard has asked krop for objects of the export. Discovery does not count: kcp asks
// for it even where it then answers itself.
func (b *Routing) Observe(export v1alpha1.ExportKey) { b.routed.LoadOrStore(export, struct{}{}) }

// ProveRouting lists blueprints in krop's own workspace, through kcp, and fails unless krop answers. It
// wraps ErrNotRouted if kcp answers instead.
func (c *Client) ProveRouting(ctx context.Context) error {
	address := c.config.Host + c.home.RequestPath() +
		"/apis/" + v1alpha1.GroupVersion.String() + "/resourcegraphdefinitions?limit=1"
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	client, err := rest.HTTPClientFor(c.config)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("listing blueprints through kcp: %w", err)
	}
	defer response.Body.Close()
	// Read to the end, so that the connection can be used again; an answer of limit 1 is small.
	answer, err := io.ReadAll(io.LimitReader(response.Body, maxProofBytes))
	if err != nil {
		return fmt.Errorf("listing blueprints through kcp: %w", err)
	}
	switch {
	case response.Header.Get(HeaderServedBy) != "":
		return nil
	case response.StatusCode == http.StatusOK:
		return ErrNotRouted
	default:
		var status metav1.Status // stays empty if a proxy answers
		_ = json.Unmarshal(answer, &status)
		return fmt.Errorf("requests for blueprints in %s do not reach krop as those of a shard: %s: %s", c.home, response.Status, status.Message)
	}
}

// maxProofBytes is far more than one blueprint can take in etcd.
const maxProofBytes = 4 << 20

// Routed checks that kcp sends requests for the export's kind to krop. bound is false if no workspace has bound the export: then
// kcp routes no requests, and nothing can be checked. If kcp answers the request itself, the error is ErrNotRouted. If kcp sends
// the request to another replica of krop, this replica also returns ErrNotRouted, until it gets a request itself.
//
// If kcp can't find krop's address, the error wraps ErrRouteLost. If requests have arrived
// before and the check fails for another reason, the error wraps plane.ErrNotReachable.
func (b *Routing) Routed(ctx context.Context, export v1alpha1.ExportKey, resource schema.GroupVersionResource) (bound bool, err error) {
	clusters, several := b.clustersOf(export), len(b.client.knownShards(ctx)) > 1
	if len(clusters) > 0 && several {
		err = b.client.probeShards(ctx, export, b.clustersByShard(export), resource)
	} else if len(clusters) > 0 {
		err = b.client.ProbeRoute(ctx, export, clusters[0], resource)
	}
	_, seen := b.routed.Load(export)
	switch {
	case len(clusters) == 0:
		return seen, nil
	case several: // the answers say who has given them
		return true, err
	case err == nil && !seen:
		return true, ErrNotRouted
	case err != nil && seen && !errors.Is(err, ErrRouteLost):
		return true, fmt.Errorf("%w: %w", plane.ErrNotReachable, err)
	default:
		return true, err
	}
}
