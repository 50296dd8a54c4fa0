package instance_test

import (
	"context"
	"testing"

	"go.etcd.io/etcd/client/v3/kubernetes"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// heldLists answers no list until it is released.
type heldLists struct {
	kubernetes.Interface
	released chan struct{}
}

func (h heldLists) List(ctx context.Context, prefix string, options kubernetes.ListOptions) (kubernetes.ListResponse, error) {
	select {
	case <-h.released:
	case <-ctx.Done():
	}
	return h.Interface.List(ctx, prefix, options)
}

func TestAStoreKeepsLoadingWhenNobodyWaitsAnyMore(t *testing.T) {
	server, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: server.Client()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(backend.Close)
	held := heldLists{backend.Client().Kubernetes, make(chan struct{})}
	backend.Client().Kubernetes = held
	var stores []*kind.Store
	builder := &instance.Builder{Composer: &scripted{}, NewStore: func(k *kind.Kind, export v1alpha1.ExportKey) (*kind.Store, error) {
		store, err := kind.NewStore(k, kind.StoreOptions{Backend: backend, ExportCluster: export.Cluster})
		stores = append(stores, store)
		t.Cleanup(store.Destroy)
		return store, err
	}}
	programs := func(shortName string) *registry.Programs {
		crd := definition()
		crd.Spec.Names.ShortNames = []string{shortName}
		return registry.NewPrograms(&engine.Program{Blueprint: "widgets", Export: export, CRD: crd}, nil, nil)
	}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()

	first, err := builder.Build(impatient, programs("first"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := first.Records.List(t.Context()); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("a list while loading: got %v, want 503", err)
	}
	if _, err := builder.Build(impatient, programs("next"), first); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("a new schema while loading: got %v, want 503", err)
	}

	close(held.released)
	if _, err := builder.Build(t.Context(), programs("next"), first); err != nil || len(stores) != 2 {
		t.Errorf("got %v and %d stores, want one for each schema", err, len(stores))
	}
	if err := stores[0].WaitReady(t.Context()); err != nil {
		t.Error(err)
	}
}
