package orphan

import (
	"context"
	"errors"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

var (
	_ rest.Getter          = &REST{}
	_ rest.Lister          = &REST{}
	_ rest.Watcher         = &REST{}
	_ rest.GracefulDeleter = &REST{}
)

// REST lets providers read and delete the orphans of their blueprints. In krop's own workspace, it has those of all providers: an
// administrator may not be able to enter theirs any more. Orphans are only deleted by name.
type REST struct {
	*registry.ReadOnlyREST
	store  *kind.Store
	ledger *Ledger
	home   logicalcluster.Name
}

// NewREST serves the records of a ledger that was opened with the store. home is krop's own workspace.
func NewREST(ledger *Ledger, store *kind.Store, home logicalcluster.Name) *REST {
	return &REST{ReadOnlyREST: registry.NewReadOnlyREST(store), store: store, ledger: ledger, home: home}
}

// Get implements rest.Getter.
func (r *REST) Get(ctx context.Context, name string, options *metav1.GetOptions) (runtime.Object, error) {
	return r.store.Main.Get(r.named(ctx, name), name, options)
}

// List implements rest.Lister.
func (r *REST) List(ctx context.Context, options *metainternalversion.ListOptions) (runtime.Object, error) {
	return r.store.Main.List(r.all(ctx), options)
}

// Watch implements rest.Watcher.
func (r *REST) Watch(ctx context.Context, options *metainternalversion.ListOptions) (watch.Interface, error) {
	return r.store.Main.Watch(r.all(ctx), options)
}

var undeletable = map[v1alpha1.Kept]string{
	v1alpha1.KeptConsumer: "the object is in a consumer's workspace, and only the consumer can delete it",
	v1alpha1.KeptShared:   "another object names the same data, and would lose it: try again a minute after that one is gone",
}

// IsDeletable says whether the API accepts the deletion of a record.
func IsDeletable(spec v1alpha1.OrphanSpec) bool { return undeletable[spec.Kept] == "" }

// Delete asks for the deletion of the object that a record names. krop's finalizer holds the record until the object is gone.
func (r *REST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	if policy := options.PropagationPolicy; policy != nil && *policy == metav1.DeletePropagationOrphan {
		return nil, false, apierrors.NewBadRequest("deleting an Orphan always deletes the object that it names: --cascade=orphan can't keep that")
	}
	return r.store.Main.Delete(r.named(ctx, name), name, func(ctx context.Context, object runtime.Object) error {
		record, err := decode(object)
		if err != nil {
			return err
		}
		if !IsDeletable(record.Spec) {
			return apierrors.NewConflict(r.store.Kind.GVR().GroupResource(), name, errors.New(undeletable[record.Spec.Kept]))
		}
		return validate(ctx, object)
	}, options)
}

func (r *REST) isHome(ctx context.Context) bool {
	cluster, _ := etcd.ClusterFrom(ctx)
	return cluster == r.home
}

// all widens a list in krop's own workspace to all workspaces.
func (r *REST) all(ctx context.Context) context.Context {
	if r.isHome(ctx) {
		return etcd.WithCluster(ctx, etcd.Wildcard)
	}
	return ctx
}

// named moves a request in krop's own workspace to the workspace that has the record.
func (r *REST) named(ctx context.Context, name string) context.Context {
	if !r.isHome(ctx) {
		return ctx
	}
	r.ledger.mutex.RLock()
	defer r.ledger.mutex.RUnlock()
	for id, record := range r.ledger.records {
		if record.Name == name {
			return etcd.WithCluster(ctx, id.Export.Cluster)
		}
	}
	return ctx
}
