package footprint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/storage"

	"go.opendefense.cloud/krop/pkg/registry/etcd"
)

// retryAfterSeconds lets a collection finish before the client tries again.
const retryAfterSeconds = 3

// covered is storage with a budget. It checks nothing itself: dry runs never reach it, and deletions look like updates here.
type covered struct {
	storage.Interface
	budget *Budget
}

// Cover puts the Writes to a store under the budget. Call it before the store is used, and wrap its storage no further.
func (b *Budget) Cover(store *genericregistry.Store) {
	store.Storage.Storage = covered{store.Storage.Storage, b}
}

// Write is one create or update through the API. Not safe for concurrent use.
type Write struct {
	store    *genericregistry.Store
	dryRun   bool
	reserved *reservation
	budget   *Budget // nil if none covers the store
}

// Begin begins a write. The caller must call End.
func Begin(store *genericregistry.Store, dryRun bool) *Write {
	found, _ := store.Storage.Storage.(covered)
	return &Write{store: store, dryRun: dryRun, budget: found.budget}
}

// Admit reserves room for the object that is about to be stored. old is nil for a create. It fails with 403 if the workspace has no
// room, and with 429 if krop has none. Call it again if the store tries again.
func (w *Write) Admit(ctx context.Context, object, old *unstructured.Unstructured) (err error) {
	if w.budget == nil {
		return nil
	}
	w.End(nil)
	if w.reserved, err = w.reservationFor(ctx, object); err != nil {
		return err
	}
	if w.budget.reserveIfAmple(w.reserved) {
		return nil
	}
	if old != nil {
		edit, err := changeOf(object, old)
		if err != nil {
			return fmt.Errorf("measuring the update: %w", err)
		}
		if !edit.addsContent && w.budget.ledger.excuse(w.reserved, edit) {
			return nil
		}
	}
	switch err := w.budget.reserve(ctx, w.reserved); {
	case err == nil:
		return nil
	case errors.Is(err, errFull):
		return apierrors.NewForbidden(w.store.DefaultQualifiedResource, object.GetName(), err)
	default:
		return apierrors.NewTooManyRequests(err.Error(), retryAfterSeconds)
	}
}

func (w *Write) reservationFor(ctx context.Context, object *unstructured.Unstructured) (*reservation, error) {
	path, err := w.store.KeyFunc(ctx, object.GetName())
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(object.Object)
	if err != nil {
		return nil, fmt.Errorf("measuring the object: %w", err)
	}
	workspace, _ := etcd.ClusterFrom(ctx) // there is no key without one
	r := &reservation{key: objectKey{workspace, strings.TrimPrefix(path, "/")}, bytes: estimate(text)}
	if hasRevisions(object) {
		r.extra = r.bytes
	}
	return r, nil
}

// End takes the store's answer, which is nil if the write has failed.
func (w *Write) End(stored runtime.Object) {
	if w.reserved == nil {
		return
	}
	var revision uint64
	if stored != nil && !w.dryRun {
		revision, _ = storage.APIObjectVersioner{}.ObjectResourceVersion(stored) // without one, the write counts once its event arrives
	}
	w.budget.ledger.settle(w.reserved, int64(revision))
	w.reserved = nil
}
