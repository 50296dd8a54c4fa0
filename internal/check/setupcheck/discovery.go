package setupcheck

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/client/discovered"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// FindKinds fails unless the discovery of a workspace with a binding to krop has each kind that krop serves there.
func (c Config) FindKinds(ctx context.Context, workspace rest.Interface) error {
	group, err := discovered.Read(ctx, workspace, v1alpha1.GroupVersion.Group)
	if err != nil {
		return err
	}
	for _, kind := range c.Kinds {
		if kind.StoredByKcp {
			continue // it has an export of its own
		}
		// Users cannot write all of krop's kinds.
		if _, err := group.Find(kind.Resource().Resource, "get", "list", "watch"); err != nil {
			return err
		}
	}
	return nil
}

// checkDiscovery is the last part of a route's check. reaches says what has been shown so far.
func (r *route) checkDiscovery(ctx context.Context, reaches string) Outcome {
	client, err := discovery.NewDiscoveryClientForConfigAndClient(&rest.Config{Host: r.REST.Host + "/clusters/" + r.workspace}, r.http)
	if err == nil {
		err = r.FindKinds(ctx, client.RESTClient())
	}
	switch {
	case err == nil:
		return passed(reaches)
	case apierrors.IsForbidden(err):
		outcome := passed(reaches)
		outcome.Warning = "You may not read discovery in " + r.workspace + ", so the check cannot tell whether kubectl finds krop's kinds."
		return outcome
	default:
		return failed(reaches+", but in "+r.workspace+": "+quoted(err), discovered.Repair)
	}
}
