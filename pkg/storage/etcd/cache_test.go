package etcd

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/storage"
)

// clustersWithOneName all have an object of the same namespace and name.
var clustersWithOneName = []logicalcluster.Name{"one", "one-more", "two"}

func TestACacheThatStartsAnewHasSameNamedObjectsOfAllClusters(t *testing.T) {
	pods := podsWithOneName(t)
	restarted := cachedStorage(t, shared, pods)
	waitFor(t, "the cache is ready", func() bool { return restarted.ReadinessCheck() == nil })
	for _, version := range []string{"", "0"} {
		if names := clustersIn(t, restarted, version); len(names) != len(clustersWithOneName) {
			t.Errorf("resourceVersion %q: %v are listed, expected %v", version, names, clustersWithOneName)
		}
	}
	for _, cluster := range clustersWithOneName {
		key, err := pods.key(cluster, "default", "orders")
		if err != nil {
			t.Fatal(err)
		}
		found := &example.Pod{}
		if err := restarted.Get(WithCluster(t.Context(), cluster), key, storage.GetOptions{ResourceVersion: "0"}, found); err != nil {
			t.Errorf("cluster %s: %v", cluster, err)
		}
	}
}

func TestAnIncompleteCacheAnswers503(t *testing.T) {
	pods := podsWithOneName(t)
	forgetful := &losesOne{Interface: shared.client.Kubernetes}
	forgetful.active.Store(true)
	backend, client := *shared, *shared.client
	client.Kubernetes = forgetful
	backend.client = &client

	incomplete := cachedStorage(t, &backend, pods)
	waitFor(t, "a second list", func() bool { return forgetful.lists.Load() > 1 }) // it has noticed, and reads again
	all := WithCluster(t.Context(), Wildcard)
	if err := incomplete.GetList(all, pods.Prefix(), storage.ListOptions{Recursive: true, Predicate: storage.Everything}, newPodList()); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("list: %v", err)
	}
	if _, err := incomplete.Watch(all, pods.Prefix(), storage.ListOptions{Recursive: true, Predicate: storage.Everything}); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("watch: %v", err)
	}
	key, err := pods.key("two", "default", "orders")
	if err != nil {
		t.Fatal(err)
	}
	if err := incomplete.Get(all, key, storage.GetOptions{ResourceVersion: "0"}, &example.Pod{}); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("get from the cache: %v", err)
	}

	forgetful.active.Store(false)
	waitFor(t, "the cache is ready", func() bool { return incomplete.ReadinessCheck() == nil })
	if names := clustersIn(t, incomplete, "0"); len(names) != len(clustersWithOneName) {
		t.Errorf("%v are listed, expected %v", names, clustersWithOneName)
	}
}

// TestConsistentReadsOfAKindDontWaitForWrites reads one kind while nobody writes, after the cache of another kind has started
// at a later revision: as after a restart.
func TestConsistentReadsOfAKindDontWaitForWrites(t *testing.T) {
	embedded, backend := startEmbedded(t, t.TempDir())
	t.Cleanup(func() { backend.Close(); embedded.Stop() })
	cacheOf := func(resource string) storage.Interface {
		store := cachedStorage(t, backend, Keys{
			ExportCluster: "provider1", Namespaced: true, GroupResource: schema.GroupResource{Group: "example.com", Resource: resource},
		})
		waitFor(t, "the cache is ready", func() bool { return store.ReadinessCheck() == nil })
		return store
	}
	earlier := cacheOf("earlier")
	if _, err := backend.client.KV.Put(t.Context(), backend.prefix+"/other", "value"); err != nil {
		t.Fatal(err)
	}
	cacheOf("later")
	ctx, cancel := context.WithTimeout(WithCluster(t.Context(), Wildcard), 2*time.Second) // the cache gives up after 3 s, and asks etcd
	defer cancel()
	if err := earlier.GetList(ctx, earlier.(*clusterStorage).resource.Prefix(), storage.ListOptions{Recursive: true, Predicate: storage.Everything}, newPodList()); err != nil {
		t.Error(err)
	}
}

// losesOne is an etcd whose lists lack their last key while it is active.
type losesOne struct {
	kubernetes.Interface
	active atomic.Bool
	lists  atomic.Int32
}

func (l *losesOne) List(ctx context.Context, prefix string, opts kubernetes.ListOptions) (kubernetes.ListResponse, error) {
	answer, err := l.Interface.List(ctx, prefix, opts)
	if l.active.Load() && len(answer.Kvs) > 1 {
		answer.Kvs = answer.Kvs[:len(answer.Kvs)-1]
		answer.Count--
		l.lists.Add(1)
	}
	return answer, err
}

// podsWithOneName stores an object of one name in each of the clusters.
func podsWithOneName(t *testing.T) Keys {
	t.Helper()
	pods := Keys{
		ExportCluster: logicalcluster.Name(fmt.Sprintf("names-%d", suites.Add(1))), Namespaced: true,
		GroupResource: schema.GroupResource{Group: "example.com", Resource: "pods"},
	}
	store := cachedStorage(t, shared, pods)
	for _, cluster := range clustersWithOneName {
		key, err := pods.key(cluster, "default", "orders")
		if err != nil {
			t.Fatal(err)
		}
		pod := &example.Pod{ObjectMeta: metav1.ObjectMeta{
			Namespace: "default", Name: "orders", Annotations: map[string]string{logicalcluster.AnnotationKey: cluster.String()},
		}}
		if err := store.Create(WithCluster(t.Context(), cluster), key, pod, &example.Pod{}, 0); err != nil {
			t.Fatal(err)
		}
	}
	return pods
}

func cachedStorage(t *testing.T, backend *Backend, resource Keys) storage.Interface {
	t.Helper()
	options, err := backend.RESTOptions(resource, suiteCodec)
	if err != nil {
		t.Fatal(err)
	}
	store, destroy, err := options.Decorator(options.StorageConfig, options.ResourcePrefix, nil, newPod, newPodList, podAttrs, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(destroy)
	return store
}

func clustersIn(t *testing.T, store storage.Interface, resourceVersion string) []logicalcluster.Name {
	t.Helper()
	list := &example.PodList{}
	options := storage.ListOptions{ResourceVersion: resourceVersion, Recursive: true, Predicate: storage.Everything}
	if err := store.GetList(WithCluster(t.Context(), Wildcard), store.(*clusterStorage).resource.Prefix(), options, list); err != nil {
		t.Fatal(err)
	}
	var names []logicalcluster.Name
	for i := range list.Items {
		names = append(names, logicalcluster.From(&list.Items[i]))
	}
	return names
}
