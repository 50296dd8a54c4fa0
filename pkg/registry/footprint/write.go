package footprint

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/storage"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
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

// Write is one create or update. Not safe for concurrent use.
type Write struct {
	store    *genericregistry.Store
	dryRun   bool
	reserved *grant
	budget   *Budget // nil if none covers the store
}

// Begin begins a write. The caller must call End.
func Begin(store *genericregistry.Store, dryRun bool) *Write {
	found, _ := store.Storage.Storage.(covered)
	return &Write{store: store, dryRun: dryRun, budget: found.budget}
}

// Admit reserves room for the object that is about to be stored. old is nil for a create. It fails with 403 if the workspace has no
// room, and with 429 if krop has none. Call it again if the store tries again.
func (w *Write) Admit(ctx context.Context, object, old *unstructured.Unstructured) error {
	if w.budget == nil {
		return nil
	}
	changes := func() (change, error) { return changeOf(ctx, object, old, w.budget.programsOf(w.reserved.payer)) }
	switch err := w.admit(ctx, object, changes); {
	case errors.Is(err, errFull):
		return w.forbidden(object.GetName())
	case errors.Is(err, errMemoryShort), errors.Is(err, errLoading):
		return apierrors.NewTooManyRequests(err.Error(), retryAfterSeconds)
	default:
		return err
	}
}

// admit only asks what changes if room is scarce.
func (w *Write) admit(ctx context.Context, object *unstructured.Unstructured, changes func() (change, error)) (err error) {
	w.End(nil)
	if w.reserved, err = w.grantFor(ctx, object); err != nil {
		return err
	}
	if w.budget.reserveIfAmple(w.reserved) {
		return nil
	}
	edit, err := changes()
	if err != nil {
		return fmt.Errorf("measuring the update: %w", err)
	}
	if edit.revision > 0 && w.budget.reserve(ctx, w.reserved) == nil {
		return nil // the spare revisions are for when there is no room
	}
	if w.budget.ledger.excuse(w.reserved, edit, w.budget.limitOf(w.reserved.payer)) {
		return nil
	}
	err = w.budget.reserve(ctx, w.reserved)
	countRejection(err)
	return err
}

// forbidden gives no amounts of another workspace.
func (w *Write) forbidden(name string) error {
	payer := w.reserved.payer
	if payer == w.reserved.key.Cluster {
		return apierrors.NewForbidden(w.store.DefaultQualifiedResource, name, fmt.Errorf("%w of %s: they take %s, and this one needs %s. %s",
			errFull, readable(w.budget.limitOf(payer)), readable(w.budget.usedBy(payer)), readable(w.reserved.bytes+w.reserved.extra), advice))
	}
	why := fmt.Errorf("%w, since a nested instance counts for the workspace that has ordered it. %s", errFull, advice)
	answer := apierrors.NewForbidden(w.store.DefaultQualifiedResource, name, why)
	answer.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: budget.CauseFull, Message: why.Error()}}
	return answer
}

func (w *Write) grantFor(ctx context.Context, object *unstructured.Unstructured) (*grant, error) {
	path, err := w.store.KeyFunc(ctx, object.GetName())
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(object.Object)
	if err != nil {
		return nil, fmt.Errorf("measuring the object: %w", err)
	}
	key, _ := etcd.ParseKey(strings.TrimPrefix(path, "/"))
	found := measure(key, text)
	g := &grant{key: key, payer: cmp.Or(w.payerOf(ctx, key, found), key.Cluster), bytes: found.bytes, isDryRun: w.dryRun}
	if hasRevisions(object) {
		g.extra = estimate(text)
		if write := blueprintIn(ctx); write != nil {
			g.extra += w.budget.programsOf(g.payer).growthBy(write.Program())
		}
	}
	return g, nil
}

// payerOf is empty for a new object whose own workspace pays.
func (w *Write) payerOf(ctx context.Context, key etcd.ObjectKey, object measured) logicalcluster.Name {
	payer := w.budget.ledger.knownPayer(key, object)
	switch {
	case payer != "", object.nesting == nil:
		return payer
	case w.dryRun: // a new parent is stored after its dry runs
		return object.nesting.root
	default: // another replica may have stored the parent just now
		w.budget.follower.CatchUp(ctx)
		return w.budget.ledger.knownPayer(key, object)
	}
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
