package migrate

import (
	"context"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

func (m *migration) findPaths(ctx context.Context, a *api) {
	published := &v1alpha1.ResourceGraphDefinition{}
	published.Annotations, published.Status.ExportedAPI = a.Export.GetAnnotations(), a.Export.GetName()
	a.paths = kcp.ConsumerPathsOf(ctx, m.REST, published)
	for _, i := range a.Instances {
		i.paths = a.paths
	}
}

// workspaceName has the path, for people, and the id, which is in the file and on children.
func workspaceName(paths kcp.ConsumerPaths, cluster logicalcluster.Name) string {
	if path, known := paths[cluster]; known {
		return fmt.Sprintf("%s (%s)", path, cluster)
	}
	return cluster.String()
}
