package gc

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// A Workspace contains all that is in its logical cluster, and in those below it. krop cannot look inside, so it goes by the paths that
// kcp notes on bindings.

// maxPaths bounds the paths that are remembered for workspaces which may lose their last binding.
const maxPaths = 16384

var errUnlocated = registry.TryAgain("krop cannot tell now whether the workspace contains something that is protected or kept")

// pathOf is empty if neither a binding nor an Orphan has told it. A path never changes.
func (n *neighbours) pathOf(cluster logicalcluster.Name) logicalcluster.Path {
	if remembered, has := n.paths.Get(cluster); has {
		path, _ := remembered.(logicalcluster.Path)
		return path
	}
	path, _ := n.controller.config.Bindings.PathOf(cluster)
	if !path.Empty() {
		n.paths.Add(cluster, path)
	}
	return path
}

// MayHaveInstancesIn is true if a workspace has instances, and until all instances are known.
func (l *InstanceController) MayHaveInstancesIn(cluster logicalcluster.Name) bool {
	hasInstances := func(kind *servedKind) bool { return kind.index.hasInstancesIn(cluster) }
	return l.neighbours.checkLoaded() != nil || slices.ContainsFunc(l.allKinds(), hasInstances)
}

// recallPaths reads the paths that Orphans have kept across a restart.
func (n *neighbours) recallPaths(records []v1alpha1.OrphanSpec) {
	for _, record := range records {
		if of := record.Instance; of != nil && of.Workspace != "" {
			n.paths.Add(logicalcluster.Name(of.Cluster), logicalcluster.NewPath(of.Workspace))
		}
	}
}

// pathOfChild is that of a Workspace; empty if its parent's is unknown.
func (n *neighbours) pathOfChild(workspace deletion.Place) logicalcluster.Path {
	if parent := n.pathOf(workspace.Workspace); !parent.Empty() {
		return parent.Join(workspace.Name)
	}
	return logicalcluster.Path{}
}

func isWithin(inner, outer logicalcluster.Path) bool {
	return !outer.Empty() && strings.HasPrefix(inner.String()+":", outer.String()+":")
}

// around returns the Workspaces among all children that contain a cluster.
func (n *neighbours) around(cluster logicalcluster.Name) []deletion.Place {
	path := n.pathOf(cluster)
	if path.Empty() {
		return nil
	}
	n.mutex.Lock()
	workspaces := slices.Collect(maps.Keys(n.workspaces))
	n.mutex.Unlock()
	return slices.DeleteFunc(workspaces, func(workspace deletion.Place) bool { return !isWithin(path, n.pathOfChild(workspace)) })
}

// hasResidents says whether something that is protected or kept is in a Workspace, or below it.
func (n *neighbours) hasResidents(ctx context.Context, workspace deletion.Child) (bool, error) {
	records := n.controller.config.Orphans.OfExports(func(v1alpha1.ExportKey) bool { return true })
	n.recallPaths(records)
	contains := n.containsFunc(ctx, workspace)
	var doubt error
	for _, cluster := range n.inhabited() {
		isInside, err := contains(cluster.Workspace)
		if err != nil {
			doubt = err
		}
		if !isInside {
			continue
		}
		if stays, err := n.hasResidentsIn(ctx, cluster, workspace.InstanceUID); stays || err != nil {
			return true, err
		}
	}
	for _, record := range records {
		if !orphan.IsUnlisted(record) || record.Kept == "" {
			continue
		}
		for _, cluster := range candidateOfRecord(record).located().Residence() {
			if isInside, _ := contains(cluster.Workspace); isInside {
				return true, nil
			}
		}
	}
	return false, doubt
}

func (n *neighbours) inhabited() []deletion.Place {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return slices.Collect(maps.Keys(n.residents))
}

func (n *neighbours) hasResidentsIn(ctx context.Context, cluster deletion.Place, except types.UID) (bool, error) {
	for _, key := range n.keysIn(n.residents, cluster, except) {
		if resident, _, err := n.read(ctx, key); err != nil || (resident != nil && containerUseOf(key, resident).resides.Has(cluster)) {
			return true, err
		}
	}
	return false, nil
}

// containsFunc returns a function that says whether a cluster is a Workspace's own, or below it.
func (n *neighbours) containsFunc(ctx context.Context, workspace deletion.Child) func(logicalcluster.Name) (bool, error) {
	outer := n.pathOfChild(workspace.Place())
	ownCluster := sync.OnceValues(func() (logicalcluster.Name, error) { return n.clusterOf(ctx, workspace) })
	return func(cluster logicalcluster.Name) (bool, error) {
		path := n.pathOf(cluster)
		switch {
		case outer.Empty():
			return false, errUnlocated
		case !path.Empty() && path != outer:
			return isWithin(path, outer), nil
		}
		seen, isKnown := n.controller.config.Bindings.PathOf(cluster)
		if !seen.Empty() {
			return isWithin(seen, outer), nil
		}
		// Without a binding, it may be of an earlier workspace of this path.
		own, err := ownCluster()
		if err == nil && own != cluster && path.Empty() && !isKnown {
			err = errUnlocated
		}
		return own == cluster, err
	}
}

// clusterOf is empty if the Workspace has none yet, or is gone.
func (n *neighbours) clusterOf(ctx context.Context, workspace deletion.Child) (logicalcluster.Name, error) {
	at, err := n.controller.config.Planes.For(ctx, workspace.Target, workspace.Instance.Export, workspace.Instance.Cluster)
	if err != nil {
		return "", err
	}
	live, err := at.Get(ctx, plane.Object{GVR: fate.Workspaces.WithVersion("v1alpha1"), Name: workspace.Name})
	if plane.IsGone(err) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	name, _, _ := unstructured.NestedString(live.Object, "spec", "cluster")
	return logicalcluster.Name(name), nil
}
