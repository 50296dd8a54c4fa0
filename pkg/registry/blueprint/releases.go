package blueprint

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
	"go.opendefense.cloud/krop/pkg/workload/release"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// warnOfReleases names the rights that krop lacks to see what releases install, on the first host that lacks any. It rejects nothing:
// the blueprint works without them.
func warnOfReleases(ctx context.Context, rights plane.Rights, program *engine.Program, at func(v1alpha1.NodeID) *field.Path) {
	first := slices.IndexFunc(program.Nodes, func(node engine.Node) bool {
		return node.Target == v1alpha1.TargetHost && !node.External && knownkinds.ReleaseOf(node.GVR.GroupResource()) != nil
	})
	if first < 0 {
		return
	}
	for _, host := range program.HostKeys() {
		if user, denied := deniedForReleases(ctx, rights, program.Export, host); len(denied) > 0 {
			warning.AddWarning(ctx, "", fmt.Sprintf("%s: krop may not %s on %s, so it can't check what a release installs, or record the volumes that it leaves; "+
				"to grant it, run there: `%s`", at(program.Nodes[first].ID), list(denied), engine.DescribeHost(host.Name), ownkind.GrantCommand(user, denied)))
			return
		}
	}
}

// deniedForReleases finds none on a host that can't be asked now. CheckRights reports that.
func deniedForReleases(ctx context.Context, rights plane.Rights, export v1alpha1.ExportKey, host v1alpha1.HostKey) (user string, denied []plane.Right) {
	rights = rights.RightsOn(host)
	confined, _ := rights.HostNamespaces(ctx)
	if len(confined) == 0 {
		confined = []string{""}
	}
	var needed []plane.Right
	for _, namespace := range confined {
		for _, resource := range release.Workloads {
			needed = append(needed, plane.Right{GroupResource: resource.GroupResource(), Verbs: plane.ReadVerbs, Namespace: namespace})
		}
		needed = append(needed, plane.Right{GroupResource: volumes.Resource.GroupResource(), Verbs: []string{"get", "list", "delete"}, Namespace: namespace})
	}
	denied, _ = rights.Denied(ctx, v1alpha1.TargetHost, export, needed)
	if len(denied) > 0 {
		user, _ = rights.User(ctx, v1alpha1.TargetHost, export) // or the advice has a placeholder
	}
	return user, denied
}
