package ui

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ownResources returns which of krop's own resources the workspace has. Only a provider's has any.
func ownResources(ctx context.Context, workspace discovery.DiscoveryInterface) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, lookAgain) // the browser shows nothing meanwhile
	defer cancel()
	// kcp answers for a group that other workspaces have with an empty list.
	var found metav1.APIResourceList
	err := workspace.RESTClient().Get().AbsPath("/apis", v1alpha1.GroupVersion.String()).Do(ctx).Into(&found)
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
