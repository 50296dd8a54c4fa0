package server

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/internal/kinds/operations"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// home is the server once kcp has told it its own export. The keys of krop's own kinds in etcd begin with that export's cluster.
type home struct {
	*krop
	export v1alpha1.ExportKey
	stores map[string]*kind.Store // by the name of the kind
	// storages are those of the kinds that are open so far.
	storages map[string]rest.Storage
	// operations is nil until that kind is open.
	operations *operations.Controller
}

// serveOwnKinds waits for krop's own export, serves the kinds, and runs their controllers until ctx ends.
func (k *krop) serveOwnKinds(ctx context.Context, kinds []Kind) error {
	export, err := k.kcp.publisher.WaitHome(ctx)
	if err != nil {
		return err
	}
	h := &home{krop: k, export: export, stores: map[string]*kind.Store{}, storages: map[string]rest.Storage{}}
	opened, err := h.open(ctx, kinds)
	if err != nil {
		for _, store := range h.stores { // stopCaches only finds those in the catalog
			store.Destroy()
		}
		return err
	}
	k.catalog.Set(h.served(kinds, opened))
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { h.warnOfEarlierHome(ctx); return nil })
	running.Go(func() error { h.warnOfLostStorage(ctx); return nil })
	for _, each := range opened {
		if each.run != nil {
			running.Go(func() error { return each.run(ctx) })
		}
	}
	return running.Wait()
}

// open returns the parts of each kind. All stores come first, since one kind may write another.
func (h *home) open(ctx context.Context, kinds []Kind) (_ []parts, err error) {
	for _, row := range kinds {
		if err := h.openStore(ctx, row); err != nil {
			return nil, fmt.Errorf("the storage of the kind %s: %w", row.name(), err)
		}
	}
	opened := make([]parts, len(kinds))
	for i, row := range kinds {
		if opened[i], err = row.open(ctx, h, h.stores[row.name()]); err != nil {
			return nil, fmt.Errorf("the kind %s: %w", row.name(), err)
		}
		h.storages[row.name()] = opened[i].storage
	}
	return opened, h.kcp.bindings.Track(h.export)
}

// openStore returns when the store can be read.
func (h *home) openStore(ctx context.Context, row Kind) error {
	if row.storedByKcp {
		return nil
	}
	of, err := kind.New(row.definition)
	if err != nil {
		return err
	}
	store, err := newStore(of, h.memory, kind.StoreOptions{Backend: h.storage.Backend, ExportCluster: h.export.Cluster, Allowed: row.annotations})
	if err != nil {
		return err
	}
	h.stores[row.name()] = store
	return store.WaitReady(ctx)
}

// served is krop's own export as the catalog has it.
func (h *home) served(kinds []Kind, opened []parts) *registry.Served {
	var all []*registry.Served
	for i, row := range kinds {
		if row.storedByKcp {
			continue
		}
		store, resource := h.stores[row.name()], row.definition.Spec.Names.Plural
		routes := map[string]rest.Storage{resource: opened[i].storage}
		if status := opened[i].status; status != nil {
			routes[resource+"/status"] = status
		}
		all = append(all, &registry.Served{Export: h.export, Kind: store.Kind, Records: h.records(store), Storage: routes, Size: row.size})
	}
	all[0].Others = all[1:]
	return all[0]
}

// records are how a controller reads and writes the objects of a store.
func (h *home) records(store *kind.Store) *registry.Records {
	return registry.NewRecords(h.export, store, h.locks)
}
