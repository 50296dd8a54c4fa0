package released

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

var (
	_ rest.Getter          = &REST{}
	_ rest.Lister          = &REST{}
	_ rest.Watcher         = &REST{}
	_ rest.GracefulDeleter = &REST{}
)

// REST lets providers and administrators read and delete the records.
type REST struct {
	*registry.ProviderRecordsREST
	store *kind.Store
}

func newREST(store *kind.Store, home logicalcluster.Name, providerOf func(name string) (logicalcluster.Name, bool)) *REST {
	return &REST{ProviderRecordsREST: registry.NewProviderRecordsREST(store, home, providerOf), store: store}
}

// Delete removes the record at once, and leaves the object that it names.
func (r *REST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	return r.store.Main.Delete(r.Named(ctx, name), name, validate, options)
}
