package reservation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// MaxKept bounds the names that stay with one consumer of an API. Each is a record and an Orphan.
	MaxKept = 5000
	// sweepPeriod can be long, since Check doesn't wait for the sweep to give a free name to another consumer.
	sweepPeriod = time.Hour
	// maxReviews, with pauses that double from a second, follow a child's deletion for a quarter of an hour. Then the sweep does.
	maxReviews    = 10
	reviewTimeout = 30 * time.Second
)

// Ledger has the Orphans. *orphan.Ledger is one.
type Ledger interface {
	SubscribeToNames(changed func(reservation string))
	NamesOf(reservation string) []*v1alpha1.Orphan
	CountNames(export v1alpha1.ExportKey, consumer logicalcluster.Name) int
	SetNames(ctx context.Context, reservation string, specs []v1alpha1.OrphanSpec) error
}

// Keeper is a Store that shows each name that stays with its consumer as an Orphan, and frees it when that is deleted. The records
// decide: a missing Orphan frees nothing. Safe for concurrent use, also by several replicas.
type Keeper struct {
	Store
	planes plane.Planes
	ledger Ledger
	due    workqueue.TypedRateLimitingInterface[string]
}

// NewKeeper must be called before the ledger is used.
func NewKeeper(store Store, planes plane.Planes, ledger Ledger) *Keeper {
	pauses := workqueue.NewTypedItemExponentialFailureRateLimiter[string](time.Second, sweepPeriod)
	k := &Keeper{Store: store, planes: planes, ledger: ledger, due: workqueue.NewTypedRateLimitingQueue(pauses)}
	ledger.SubscribeToNames(k.due.Add)
	return k
}

// Run reviews and sweeps until the context ends. The ledger must be open.
func (k *Keeper) Run(ctx context.Context) {
	var reviews sync.WaitGroup
	reviews.Go(func() {
		for key, isOver := k.due.Get(); !isOver && ctx.Err() == nil; key, isOver = k.due.Get() {
			k.follow(ctx, key)
		}
	})
	_ = wait.PollUntilContextCancel(ctx, sweepPeriod, false, func(ctx context.Context) (bool, error) {
		if err := Sweep(ctx, k, k.planes); err != nil {
			klog.FromContext(ctx).Info("some reserved names could not be checked, and stay reserved", "err", err)
		}
		return false, nil
	})
	k.due.ShutDown()
	reviews.Wait()
}

func (k *Keeper) follow(ctx context.Context, key string) {
	defer k.due.Done(key)
	isInUse, err := k.review(ctx, key)
	if (isInUse || err != nil) && k.due.NumRequeues(key) < maxReviews {
		k.due.AddRateLimited(key)
		return
	}
	k.due.Forget(key)
}

// review brings a record and its Orphans into line. isInUse says that a child has a name that will stay.
func (k *Keeper) review(ctx context.Context, key string) (isInUse bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, reviewTimeout)
	defer cancel()
	var specs []v1alpha1.OrphanSpec
	err = update(ctx, k, key, func(next *record) (save bool, err error) {
		specs, isInUse = nil, false
		if !slices.ContainsFunc(next.Users, func(u user) bool { return u.Outlives }) {
			return false, nil
		}
		if isInUse, err = k.isNamed(ctx, next); isInUse || err != nil {
			return false, err
		}
		for i, u := range next.Users {
			spec := u.orphan(key, next.External)
			if k.isFreed(spec) {
				next.Users[i].Outlives = false
			} else if u.Outlives {
				specs = append(specs, spec)
			}
		}
		return true, nil
	})
	if err != nil {
		return false, err
	}
	return isInUse, k.ledger.SetNames(ctx, key, specs)
}

// isNamed is false on a plane that is gone, or that krop has lost its rights to, so that its names can still be freed.
func (k *Keeper) isNamed(ctx context.Context, stored *record) (isNamed bool, err error) {
	at, err := stored.External.plane(ctx, k.planes)
	for i := 0; i < len(stored.Users) && !isNamed && err == nil; i++ {
		isNamed, err = stored.Users[i].names(ctx, at, stored.External)
	}
	if errors.Is(err, plane.ErrNoSuchHost) || errors.Is(err, plane.ErrHostGone) || apierrors.IsForbidden(err) {
		return false, nil
	}
	return isNamed, err
}

func (k *Keeper) isFreed(spec v1alpha1.OrphanSpec) bool {
	return slices.ContainsFunc(k.ledger.NamesOf(spec.Name.Reservation), func(shown *v1alpha1.Orphan) bool {
		return shown.DeletionTimestamp != nil && shown.Spec.Instance.UID == spec.Instance.UID
	})
}

// orphan has neither blueprint nor instance for a user who is recorded as a consumer.
func (u *user) orphan(key string, external *externalOn) v1alpha1.OrphanSpec {
	of := u.shownAs()
	digest := sha256.Sum256([]byte(key + "|" + of.String()))
	return v1alpha1.OrphanSpec{
		Blueprint: u.Blueprint,
		Export:    v1alpha1.ExportReference{Cluster: cmp.Or(of.Export.Cluster, external.Provider).String(), Name: of.Export.Name},
		Instance: &v1alpha1.OrphanInstance{
			Cluster: of.Cluster.String(), Namespace: of.Namespace, Name: of.Name, UID: types.UID(hex.EncodeToString(digest[:16])),
		},
		Name: &v1alpha1.OrphanName{
			Value: external.Name, Kind: external.Kind, Within: external.within(),
			Target: external.Target, Host: external.Host, Reservation: key,
		},
	}
}

// shownAs is the user's instance. Root only counts in the provider's own workspace, since anybody else could charge a neighbour with it.
func (u *user) shownAs() v1alpha1.InstanceKey {
	key := v1alpha1.ParseInstanceKey(u.Instance)
	key.Cluster = u.Consumer
	if u.Consumer == key.Export.Cluster {
		key.Cluster = cmp.Or(u.Root, u.Consumer)
	}
	return key
}

// ReviewNames is for a child that is going, so that the names that it leaves behind are shown soon.
func ReviewNames(store Store, site Site, live *unstructured.Unstructured, rules []knownkinds.Rule) {
	for _, rule := range rules {
		externals, _ := ExternalsOf(live, rule)
		for _, external := range externals {
			reviewSoon(store, externalOn{site, external}.key())
		}
	}
}

// A Store that is no Keeper, such as that of previews, reserves in the same way, and shows nothing.

func reviewSoon(store Store, key string) {
	if k, shows := store.(*Keeper); shows {
		k.due.Forget(key)
		k.due.Add(key)
	}
}

func reviewNow(ctx context.Context, store Store, key string) (err error) {
	if k, shows := store.(*Keeper); shows {
		_, err = k.review(ctx, key)
	}
	return err
}

func isShown(store Store, key string) bool {
	k, shows := store.(*Keeper)
	return shows && len(k.ledger.NamesOf(key)) > 0
}

func keepsTooMany(store Store, u user) bool {
	k, shows := store.(*Keeper)
	of := u.shownAs()
	return shows && k.ledger.CountNames(of.Export, of.Cluster) >= MaxKept
}
