package orphan

import (
	"context"
	"errors"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

var (
	_ rest.Getter          = &REST{}
	_ rest.Lister          = &REST{}
	_ rest.Watcher         = &REST{}
	_ rest.GracefulDeleter = &REST{}
)

// REST lets providers and administrators read and delete orphans. Orphans are only deleted by name.
type REST struct {
	*registry.ProviderRecordsREST
	store *kind.Store
}

// NewREST serves the records of a ledger that was opened with the store. home is krop's own workspace.
func NewREST(ledger *Ledger, store *kind.Store, home logicalcluster.Name) *REST {
	return &REST{ProviderRecordsREST: registry.NewProviderRecordsREST(store, home, ledger.providerOf), store: store}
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
	return r.store.Main.Delete(r.Named(ctx, name), name, func(ctx context.Context, object runtime.Object) error {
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

func (l *Ledger) providerOf(name string) (logicalcluster.Name, bool) {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	for id, record := range l.records {
		if record.Name == name {
			return id.Export.Cluster, true
		}
	}
	return "", false
}
