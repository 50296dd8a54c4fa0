package check

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/lending"
)

// missingGrant is a child that refers to an APIExport or a WorkspaceType that its provider may not use.
type missingGrant struct {
	Plane    string `json:"plane"`
	Object   string `json:"object"`
	Instance string `json:"instance"`
	Message  string `json:"message"`
}

func (m missingGrant) String() string {
	return fmt.Sprintf("missing grant: %s on %s, a child of %s: %s", m.Object, m.Plane, m.Instance, m.Message)
}

// inventoryRow is a row with its instance.
type inventoryRow struct {
	v1alpha1.ComposedResource
	of *instance
}

// findMissingGrants goes by the inventories, since a provider can remove the labels of its children.
func (l *look) findMissingGrants(ctx context.Context) error {
	byProvider := map[logicalcluster.Name][]inventoryRow{}
	for _, i := range l.instances {
		for _, row := range i.Status.Composition.Resources {
			if row.UID != "" && row.Target != v1alpha1.TargetHost && lending.Concerns(row.Key().GroupResource) {
				byProvider[i.export.Cluster] = append(byProvider[i.export.Cluster], inventoryRow{row, i})
			}
		}
	}
	return each(ctx, slices.Collect(maps.Keys(byProvider)), func(ctx context.Context, cluster logicalcluster.Name) {
		config, err := l.config.Planes.Config(ctx, v1alpha1.TargetProvider, v1alpha1.ExportKey{Cluster: cluster}, "")
		if err != nil {
			l.notChecked("the grants of provider "+cluster.String(), err)
			return
		}
		provider := lending.NewProvider(config, cluster)
		for _, row := range byProvider[cluster] {
			if err := l.checkGrants(ctx, provider, row); err != nil {
				at := row.of.child(row.ComposedResource)
				l.notChecked("the grants for "+at.String()+" on "+l.planeOf(at), err)
			}
		}
	})
}

func (l *look) checkGrants(ctx context.Context, provider *lending.Provider, row inventoryRow) error {
	found, err := l.find(ctx, row.of, row.ComposedResource)
	child, exists := found.(*unstructured.Unstructured)
	if !exists {
		return err
	}
	at := row.of.child(row.ComposedResource)
	references, err := lending.ReferencesOf(at.GroupResource, child, at.cluster)
	if err != nil {
		return err
	}
	for _, reference := range references {
		switch err := provider.Check(ctx, reference); {
		case apierrors.IsForbidden(err):
			l.addMissingGrant(at, row.of, err)
		case err != nil:
			return err
		}
	}
	return nil
}

func (l *look) addMissingGrant(at location, of *instance, refusal error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.report.MissingGrants = append(l.report.MissingGrants, missingGrant{
		Plane: l.planeOf(at), Object: at.String(), Instance: of.at.String() + " in " + of.at.cluster.String(), Message: refusal.Error(),
	})
}
