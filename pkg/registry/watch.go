package registry

import (
	"context"
	"maps"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/watchcache"
)

// List returns the stored objects of all clusters.
func (r *Records) List(ctx context.Context) ([]unstructured.Unstructured, error) {
	return r.ListIn(ctx, etcd.Wildcard)
}

// ListIn returns the stored objects of one cluster.
func (r *Records) ListIn(ctx context.Context, cluster logicalcluster.Name) ([]unstructured.Unstructured, error) {
	items, err := r.listWith(inCluster(ctx, cluster, ""), metainternalversion.ListOptions{})
	if err != nil {
		return nil, err
	}
	return items.Items, nil
}

// uidsPerRead is how many objects UIDs reads at a time: thousands of large ones would take too much memory at once.
const uidsPerRead = 500

// UIDsIn returns those of a cluster's stored objects, read from etcd itself: no cache can hide one. Nothing is stored under a name that is no cluster's id.
func (r *Records) UIDsIn(ctx context.Context, cluster logicalcluster.Name) (sets.Set[types.UID], error) {
	if isID := etcd.ValidateCluster(cluster) == nil; !isID {
		return sets.New[types.UID](), nil
	}
	return r.uids(inCluster(ctx, cluster, ""))
}

func (r *Records) uids(ctx context.Context) (sets.Set[types.UID], error) {
	ctx = etcd.WithoutCache(ctx)
	uids := sets.New[types.UID]()
	options := metainternalversion.ListOptions{Limit: uidsPerRead}
	for {
		items, err := r.listWith(ctx, options)
		if err != nil {
			return nil, err
		}
		for i := range items.Items {
			uids.Insert(items.Items[i].GetUID())
		}
		if options.Continue = items.GetContinue(); options.Continue == "" {
			return uids, nil
		}
	}
}

// ListerWatcher lists and watches the objects of all clusters, for an informer. A list is always complete and consistent, whatever its
// options say: an older one would lack objects that requests have stored already.
func (r *Records) ListerWatcher() cache.ListerWatcherWithContext {
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
			return r.store.Main.List(inCluster(ctx, etcd.Wildcard, ""), &metainternalversion.ListOptions{})
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			from := &metainternalversion.ListOptions{ResourceVersion: options.ResourceVersion, AllowWatchBookmarks: options.AllowWatchBookmarks}
			watcher, err := r.store.Main.Watch(inCluster(ctx, etcd.Wildcard, ""), from)
			if err != nil {
				return nil, err
			}
			return informer.Draining(watcher), nil
		},
	}
}

func (r *Records) listWith(ctx context.Context, options metainternalversion.ListOptions) (*unstructured.UnstructuredList, error) {
	list, err := r.store.Main.List(watchcache.WithAdmitter(ctx, nil), &options) // a request is only charged for its own answer
	if err != nil {
		return nil, err
	}
	return list.(*unstructured.UnstructuredList), nil // as kind.NewStore makes lists
}

// Labelled says whether the watch cache has the object with the claim labels that it should have. It is true if the object is
// gone.
func (r *Records) Labelled(ctx context.Context, key v1alpha1.InstanceKey) (bool, error) {
	object, err := r.store.Main.Get(inCluster(ctx, key.Cluster, key.Namespace), key.Name, &metav1.GetOptions{ResourceVersion: "0"})
	if apierrors.IsNotFound(err) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	labels := AsObject(object).GetLabels()
	return maps.Equal(labels, r.store.Labels(key.Cluster, labels)), nil
}

// Relabel stores an object with the labels that every write puts on it, and changes nothing else. It returns the
// object as it was and as it is; nil if it is gone.
func (r *Records) Relabel(ctx context.Context, key v1alpha1.InstanceKey) (before, after *unstructured.Unstructured, err error) {
	ctx = kind.WithInternal(inCluster(ctx, key.Cluster, key.Namespace))
	unchanged := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, stored runtime.Object) (runtime.Object, error) {
		before = AsObject(stored).DeepCopy()
		return before.DeepCopy(), nil
	})
	written, _, err := r.store.Main.Update(ctx, key.Name, unchanged,
		rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	return before, AsObject(written), nil
}
