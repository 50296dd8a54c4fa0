package ui

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/discovery"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ownResources returns which of krop's own resources the workspace has. Only a provider's has any.
func ownResources(workspace discovery.DiscoveryInterface) (map[string]bool, error) {
	// kcp answers for a group that other workspaces have with an empty list.
	found, err := workspace.ServerResourcesForGroupVersion(v1alpha1.GroupVersion.String())
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	out := map[string]bool{}
	for _, resource := range found.APIResources {
		out[resource.Name] = true
	}
	return out, nil
}
