package orphan

import (
	"context"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/storage/consumerpaths"
)

// boundTeams has each workspace below root:org, and an empty storage.
type boundTeams struct{ consumerpaths.Values }

func (boundTeams) PathOf(cluster logicalcluster.Name) (logicalcluster.Path, bool) {
	return logicalcluster.NewPath("root:org").Join(cluster.String()), true
}

func (boundTeams) Versions(context.Context, string) (map[string]int64, error) { return nil, nil }

func TestAnOrphanGainsAPathAndKeepsItWithItsDeadline(t *testing.T) {
	paths, err := consumerpaths.Load(t.Context(), boundTeams{}, boundTeams{})
	must(t, err)
	ledger, spec := NewLedger(), Of(v1alpha1.ExportKey{Cluster: "provider", Name: "apps.example.org"}, "apps")
	spec.Instance = &v1alpha1.OrphanInstance{Cluster: "team", UID: "shop"}
	spec.Child = &v1alpha1.OrphanChild{Target: v1alpha1.TargetHost, UID: "settings"}
	review := func() *v1alpha1.Orphan {
		_, _, err := ledger.Review(t.Context(), spec, deletion.Facts{Cause: v1alpha1.CauseInstanceAbsent, Data: v1alpha1.DataNone}, time.Hour)
		must(t, err)
		return ledger.Get(IDOf(spec))
	}
	earlier := review().DeepCopy()
	earlier.Spec.Since.Time = earlier.Spec.Since.Add(-time.Minute)
	ledger.set(IDOf(spec), earlier)

	for _, ledger.Paths = range []*consumerpaths.Directory{paths, nil} {
		if got := review().Spec; got.Instance.Workspace != "root:org:team" || !got.Since.Equal(&earlier.Spec.Since) {
			t.Errorf("got %+v since %s", got.Instance, got.Since)
		}
	}
}

func TestTheOrphanOfANameHasThePath(t *testing.T) {
	ledger := NewLedger()
	paths, err := consumerpaths.Load(t.Context(), boundTeams{}, boundTeams{})
	must(t, err)
	ledger.Paths = paths
	spec := v1alpha1.OrphanSpec{Instance: &v1alpha1.OrphanInstance{Cluster: "team", UID: "name"}, Name: &v1alpha1.OrphanName{Reservation: "topic"}}
	must(t, ledger.SetNames(t.Context(), "topic", []v1alpha1.OrphanSpec{spec}))
	if got := ledger.NamesOf("topic")[0].Spec.Instance; got.Workspace != "root:org:team" {
		t.Errorf("got %+v", got)
	}
}
