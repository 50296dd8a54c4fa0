package kcp

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// narrowResources are those that a new binding of krop bind limits to the blueprint's own objects.
func narrowResources(export *apisv1alpha2.APIExport) (narrow []string) {
	offer := claimscope.OfferIn(export.Annotations)
	for _, claim := range export.Spec.PermissionClaims {
		resource := kropClaim(claim).GroupResource().String()
		if slices.Contains(offer.Resources, resource) {
			narrow = append(narrow, resource)
		}
	}
	return narrow
}

// WideBindings returns those of the export's bindings that grant more than its newest revision needs.
func (e PublishedExport) WideBindings(bindings []ConsumerBinding) (wide []claimscope.WideBinding) {
	for _, binding := range bindings {
		var resources []string
		for _, claim := range binding.accepted {
			if resource := claim.GroupResource().String(); claim.selector.Empty() && slices.Contains(e.narrow, resource) {
				resources = append(resources, resource)
			}
		}
		if len(resources) > 0 {
			workspace := cmp.Or(binding.path, binding.Cluster.Path())
			wide = append(wide, claimscope.WideBinding{Workspace: workspace.String(), Name: binding.Name, Export: e.Key.Name, Resources: resources})
		}
	}
	return claimscope.SortedBindings(wide)
}

// WideBindingsOf is WideBindings for a provider. If a shard fails, it returns an error with those of the others.
func WideBindingsOf(ctx context.Context, user *rest.Config, blueprint *v1alpha1.ResourceGraphDefinition) ([]claimscope.WideBinding, error) {
	content, err := contentOfExport(user, blueprint, Bound())
	if err != nil {
		return nil, err
	}
	w, err := content.client.workspace(content.export.Cluster.Path())
	if err != nil {
		return nil, err
	}
	export, err := w.kcp.ApisV1alpha2().APIExports().Get(ctx, content.export.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	published := PublishedExport{Key: content.export, narrow: narrowResources(export)}
	if len(published.narrow) == 0 {
		return nil, nil
	}
	bindings, err := content.ownBindings(ctx)
	return published.WideBindings(bindings), err
}

// ownBindings leaves out the bindings to other exports, which a claim on apibindings shows too.
func (c *exportContent) ownBindings(ctx context.Context) (bindings []ConsumerBinding, failed error) {
	objects, failed := c.stored(ctx)
	for _, object := range objects {
		binding, err := v1alpha1.Decode[apisv1alpha2.APIBinding](&object)
		if err != nil {
			return nil, fmt.Errorf("reading the APIBinding %s: %w", object.GetName(), err)
		}
		to := binding.Spec.Reference.Export
		if to != nil && to.Name == c.export.Name && binding.Status.APIExportClusterName == c.export.Cluster.String() {
			bindings = append(bindings, *afterV032.bindingOf(decodedBinding{APIBinding: binding}, nil))
		}
	}
	return bindings, failed
}
