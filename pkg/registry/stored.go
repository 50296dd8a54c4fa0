package registry

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// blueprintKind is the main kind of krop's own export.
var blueprintKind = v1alpha1.GroupVersion.WithKind("ResourceGraphDefinition").GroupKind()

// Instances reads the instances of all exports, workspace by workspace.
func (c *Catalog) Instances() protection.Storage { return storedInstances{c} }

// StorageIn returns the storage of at least those loaded kinds that have instances in a workspace now.
func (c *Catalog) StorageIn(ctx context.Context, cluster logicalcluster.Name) (found []*Served, err error) {
	collections, err := c.Instances().Collections(ctx, cluster)
	for _, collection := range collections {
		if served := c.Storage(collection.Export); served != nil {
			found = append(found, served)
		}
	}
	return found, err
}

// storedInstances implements protection.Storage.
type storedInstances struct{ catalog *Catalog }

func stillLoading() error { return TryAgain("the blueprints are still being loaded") }

func (s storedInstances) Home() (logicalcluster.Name, error) {
	if !s.catalog.hasAll() {
		return "", stillLoading()
	}
	if blueprints := s.blueprints(); blueprints != nil {
		return blueprints.Export.Cluster, nil
	}
	return "", nil
}

// blueprints is the storage of krop's own export; nil if the catalog has none.
func (s storedInstances) blueprints() *Served {
	for _, served := range s.catalog.ofKind(blueprintKind) {
		if served.Programs == nil {
			return served
		}
	}
	return nil
}

func (s storedInstances) ExportsOf(kind schema.GroupKind) (exports []v1alpha1.ExportKey) {
	for _, served := range s.catalog.ofKind(kind) {
		if served.Programs != nil {
			exports = append(exports, served.Export)
		}
	}
	return exports
}

func (s storedInstances) Collections(ctx context.Context, cluster logicalcluster.Name) (found []protection.Collection, err error) {
	if s.catalog.Index != nil {
		found, err = s.catalog.Index.Collections(ctx, cluster)
	} else {
		for served := range s.catalog.Range {
			found = append(found, protection.Collection{Export: served.Export, Cluster: cluster})
		}
	}
	return slices.DeleteFunc(found, s.isOwnKind), err
}

func (s storedInstances) isOwnKind(collection protection.Collection) bool {
	if served := s.catalog.Storage(collection.Export); served != nil {
		return served.Programs == nil
	}
	home := s.blueprints()
	return home != nil && home.Export.Cluster == collection.Export.Cluster && slices.ContainsFunc(home.All(), func(own *Served) bool {
		return own.Kind.GVR().GroupResource().String() == collection.Export.Name
	})
}

func (s storedInstances) MayUse(export v1alpha1.ExportKey, resource schema.GroupResource) bool {
	served := s.catalog.Storage(export)
	if served == nil || served.TeardownOnly || !served.Programs.hasUsed() {
		return true
	}
	return slices.ContainsFunc(served.Programs.Loaded(), func(program *engine.Program) bool {
		return slices.ContainsFunc(program.Nodes, func(node engine.Node) bool { return node.GVR.GroupResource() == resource })
	})
}

func (s storedInstances) List(ctx context.Context, collection protection.Collection) ([]unstructured.Unstructured, error) {
	served, err := s.storageOf(ctx, collection.Export)
	if served == nil {
		return nil, err
	}
	if collection.Revision == 0 { // it is probably empty, which etcd says sooner than a cache that has to catch up
		return served.instancesIn(etcd.WithoutCache(ctx), collection.Cluster, "")
	}
	return served.instancesIn(ctx, collection.Cluster, strconv.FormatInt(collection.Revision, 10))
}

func (s storedInstances) Get(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error) {
	served, err := s.storageOf(ctx, key.Export)
	if err != nil {
		return nil, err
	}
	if served == nil {
		return nil, apierrors.NewNotFound(schema.ParseGroupResource(key.Export.Name), key.Name)
	}
	return served.Records.Get(ctx, key)
}

// storageOf fails if the export's blueprint is published but not loaded: another replica may already serve it. It returns nil if there
// is no blueprint. Nobody could delete instances that are left then, so they must not protect others.
func (s storedInstances) storageOf(ctx context.Context, export v1alpha1.ExportKey) (*Served, error) {
	if served := s.catalog.Storage(export); served != nil {
		return served, nil
	}
	home := s.blueprints()
	if home == nil {
		return nil, stillLoading()
	}
	blueprints, err := home.Records.ListIn(etcd.WithoutCache(ctx), export.Cluster)
	for _, blueprint := range blueprints {
		name, _, _ := unstructured.NestedString(blueprint.Object, "status", "exportedAPI")
		published, _, _ := unstructured.NestedString(blueprint.Object, "status", "observedSpecHash")
		if name == export.Name && published != "" {
			return nil, stillLoading()
		}
	}
	return nil, err
}

// instancesIn lists the instances of a workspace. If the cache fails, which may be because of any other workspace, it reads etcd.
func (s *Served) instancesIn(ctx context.Context, cluster logicalcluster.Name, resourceVersion string) ([]unstructured.Unstructured, error) {
	ctx = inCluster(ctx, cluster, "")
	list, err := s.Records.listWith(ctx, metainternalversion.ListOptions{ResourceVersion: resourceVersion})
	if err != nil {
		list, err = s.Records.listWith(etcd.WithoutCache(ctx), metainternalversion.ListOptions{})
	}
	if err != nil {
		return nil, fmt.Errorf("reading the instances of %s: %w", s.Export.Name, err)
	}
	return list.Items, nil
}

// currentIn is instancesIn for a list that lacks no write. written is from protection.Index.LastWrites. With it, the cache needs no
// report of etcd's progress, which costs a read and up to a tenth of a second for each kind.
func (s *Served) currentIn(ctx context.Context, cluster logicalcluster.Name, written map[v1alpha1.ExportKey]int64) ([]unstructured.Unstructured, error) {
	if written == nil {
		return s.instancesIn(ctx, cluster, "")
	}
	if last, hasAny := written[s.Export]; hasAny {
		return s.instancesIn(ctx, cluster, strconv.FormatInt(last, 10))
	}
	return nil, nil
}

// InstancesIn is Records.ListIn for the instances of a blueprint, and usually sooner. The catalog may be nil.
func (c *Catalog) InstancesIn(ctx context.Context, of *Records, cluster logicalcluster.Name) ([]unstructured.Unstructured, error) {
	if c == nil {
		return of.ListIn(ctx, cluster)
	}
	return (&Served{Export: of.export, Records: of}).currentIn(ctx, cluster, c.Index.LastWrites(ctx, cluster))
}
