package ui

import (
	"context"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// workspacePaths has the paths of the consumers that one view has shown, by their ids.
type workspacePaths map[string]string

// name replaces the ids in a blueprint's status by paths, where the user may read these. It asks once for each workspace.
func (p workspacePaths) name(ctx context.Context, user *rest.Config, blueprint *v1alpha1.ResourceGraphDefinition) {
	if blueprint.Status.NotReady == nil {
		return
	}
	instances := blueprint.Status.NotReady.Instances
	if slices.ContainsFunc(instances, func(each v1alpha1.NotReadyInstance) bool { return p[each.Workspace] == "" }) {
		paths := kcp.ConsumerPathsOf(ctx, user, blueprint)
		for _, each := range instances {
			p[each.Workspace] = paths.Of(logicalcluster.Name(each.Workspace)).String()
		}
	}
	for i := range instances {
		instances[i].Workspace = p[instances[i].Workspace]
	}
}
