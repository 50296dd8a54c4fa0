package registry

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// ProviderRecordsREST lets providers read the records that krop keeps for them. In krop's own workspace, it has those of all providers:
// an administrator may not be able to enter theirs any more. The names of records must be unique among all providers.
type ProviderRecordsREST struct {
	*ReadOnlyREST
	store      *kind.Store
	home       logicalcluster.Name
	providerOf func(name string) (logicalcluster.Name, bool)
}

// NewProviderRecordsREST serves a store. home is krop's own workspace, and providerOf finds the workspace that has a record.
func NewProviderRecordsREST(store *kind.Store, home logicalcluster.Name, providerOf func(name string) (logicalcluster.Name, bool)) *ProviderRecordsREST {
	return &ProviderRecordsREST{ReadOnlyREST: NewReadOnlyREST(store), store: store, home: home, providerOf: providerOf}
}

// Get implements rest.Getter.
func (r *ProviderRecordsREST) Get(ctx context.Context, name string, options *metav1.GetOptions) (runtime.Object, error) {
	return r.store.Main.Get(r.Named(ctx, name), name, options)
}

// List implements rest.Lister.
func (r *ProviderRecordsREST) List(ctx context.Context, options *metainternalversion.ListOptions) (runtime.Object, error) {
	return r.store.Main.List(r.all(ctx), options)
}

// Watch implements rest.Watcher.
func (r *ProviderRecordsREST) Watch(ctx context.Context, options *metainternalversion.ListOptions) (watch.Interface, error) {
	return r.store.Main.Watch(r.all(ctx), options)
}

func (r *ProviderRecordsREST) isHome(ctx context.Context) bool {
	cluster, _ := etcd.ClusterFrom(ctx)
	return cluster == r.home
}

// all widens a list in krop's own workspace to all workspaces.
func (r *ProviderRecordsREST) all(ctx context.Context) context.Context {
	if r.isHome(ctx) {
		return etcd.WithCluster(ctx, etcd.Wildcard)
	}
	return ctx
}

// Named moves a request in krop's own workspace to the workspace that has the record.
func (r *ProviderRecordsREST) Named(ctx context.Context, name string) context.Context {
	if !r.isHome(ctx) {
		return ctx
	}
	if provider, isFound := r.providerOf(name); isFound {
		return etcd.WithCluster(ctx, provider)
	}
	return ctx
}
