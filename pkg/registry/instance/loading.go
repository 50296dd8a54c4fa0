package instance

import (
	"context"
	"fmt"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

const (
	// firstLoadWait is how long an API may delay the readiness of a replica, and with it all other APIs.
	firstLoadWait = 10 * time.Second
	// nextLoadWait is how long one try waits for the store of a new schema.
	nextLoadWait = 30 * time.Second
	// abandonedAfter is when a store that nobody has asked for again is stopped. Each blueprint is reconciled sooner.
	abandonedAfter = 20 * time.Minute
)

// openStore opens a store, which loads for as long as it needs. An API's first store is returned even if it is still loading: it answers
// lists and watches with 503 meanwhile, so nobody takes it for empty. One that replaces a store is only returned once it has loaded.
func (b *Builder) openStore(ctx context.Context, k *kind.Kind, export v1alpha1.ExportKey, replaces bool) (store *kind.Store, err error) {
	if store = b.loading.take(export, k); store == nil {
		if store, err = b.NewStore(k, export); err != nil {
			return nil, fmt.Errorf("store of %s: %w", export.Name, err)
		}
	}
	patience := firstLoadWait
	if replaces {
		patience = nextLoadWait
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if store.WaitReady(ctx) == nil {
		return store, nil
	}
	if replaces {
		b.loading.keep(export, store)
		return nil, registry.TryAgain("the instances are still being loaded with the new schema")
	}
	klog.FromContext(ctx).Info("instances are still being loaded", "cluster", export.Cluster, "export", export.Name)
	return store, nil
}

// loadingStores keep loading between two tries.
type loadingStores struct {
	mutex    sync.Mutex
	byExport map[v1alpha1.ExportKey]*loadingStore
}

type loadingStore struct {
	store   *kind.Store
	abandon *time.Timer
}

func (l *loadingStores) keep(export v1alpha1.ExportKey, store *kind.Store) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.byExport == nil {
		l.byExport = map[v1alpha1.ExportKey]*loadingStore{}
	}
	kept := &loadingStore{store: store}
	kept.abandon = time.AfterFunc(abandonedAfter, func() {
		store.Destroy()
		l.mutex.Lock()
		defer l.mutex.Unlock()
		if l.byExport[export] == kept {
			delete(l.byExport, export)
		}
	})
	l.byExport[export] = kept
}

// take returns the export's store if it has the kind's schema. It stops one with another schema.
func (l *loadingStores) take(export v1alpha1.ExportKey, k *kind.Kind) *kind.Store {
	l.mutex.Lock()
	kept := l.byExport[export]
	delete(l.byExport, export)
	l.mutex.Unlock()
	if kept == nil || !kept.abandon.Stop() {
		return nil
	}
	if !kept.store.Kind.EqualSchema(k) {
		kept.store.Destroy()
		return nil
	}
	return kept.store
}
