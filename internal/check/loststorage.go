package check

import (
	"errors"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"
)

// skipEarlierHomes leaves out the objects of krop's own kinds that were stored for another workspace of krop. Their keys look like
// those of instances.
func (l *look) skipEarlierHomes() {
	homes := sets.New[logicalcluster.Name]()
	for _, i := range l.instances {
		if i.at.GroupResource == blueprintKinds {
			homes.Insert(i.export.Cluster)
		}
	}
	for _, home := range sets.List(homes) {
		l.earlierHome = home
		l.notChecked("objects of krop's earlier workspace "+home.String(), errors.New("krop keeps them, but does not serve them"))
	}
	l.instances = slices.DeleteFunc(l.instances, func(i *instance) bool { return homes.Has(i.export.Cluster) && i.at.Group == blueprintKinds.Group })
}

// explainMissingBlueprints puts the cause first if all blueprints are missing. Children are then in use, so nobody should delete them.
func (l *look) explainMissingBlueprints() {
	cause := Difference{Problem: NoBlueprint, Plane: "krop", Object: "storage"}
	switch {
	case len(l.blueprints) > 0 || l.unreadable:
		return
	case l.earlierHome != "":
		cause.Message = "its blueprints belong to an earlier workspace of krop, with the id " + l.earlierHome.String()
		cause.Action = "check --workspace, restore kcp with that workspace, or have the blueprints applied again"
	case len(l.exports) > 0 && len(l.instances)+len(l.revisions) == 0:
		cause.Message = "it is empty, but providers have APIs that krop has published"
		cause.Action = "check the volume, --data-dir, --etcd-servers and --etcd-prefix, or run krop restore; without a backup, apply blueprints and instances again"
	default:
		return
	}
	for i, effect := range l.report.Differences {
		if effect.Problem == Orphaned || effect.Problem == NoBlueprint {
			l.report.Differences[i].Action = "keep it, and repair the storage first"
		}
	}
	l.report.Differences = slices.Insert(l.report.Differences, 0, cause)
}
