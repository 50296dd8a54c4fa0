package setupcheck

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

var apiExports = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha2", Resource: "apiexports"}

// findLostBlueprint returns an empty outcome if krop has the blueprint of each APIExport that it has published in the workspace.
func (a *attempt) findLostBlueprint(ctx context.Context, workspace string) Outcome {
	config := rest.CopyConfig(a.REST)
	config.Host += "/clusters/" + workspace
	client, err := metadata.NewForConfigAndClient(config, a.http)
	if err != nil {
		return unable("list its APIExports", err)
	}
	// Exports come first, since a new blueprint is stored before it is published.
	exports, err := client.Resource(apiExports).List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelBlueprint})
	if err != nil {
		return unable("list its APIExports", err)
	}
	stored, err := client.Resource(v1alpha1.GroupVersion.WithResource(blueprints)).List(ctx, metav1.ListOptions{})
	if err != nil {
		return unable("list its blueprints", err)
	}
	for _, export := range exports.Items {
		if workspace != a.Home && !slices.ContainsFunc(stored.Items, func(blueprint metav1.PartialObjectMetadata) bool {
			return engine.BlueprintLabel(blueprint.Name) == export.Labels[v1alpha1.LabelBlueprint]
		}) {
			return failed("krop has published the APIExport "+quote.Text(export.Name)+", but has no blueprint for it",
				"Read krop's log, and check its volume, --data-dir, --etcd-servers and --etcd-prefix. If the data is lost, stop krop and run krop restore. "+
					"If no backup has the blueprint, apply it again.")
		}
	}
	return Outcome{}
}
