package etcd

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/cacher"
	"k8s.io/apiserver/pkg/storage/etcd3"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/storage/storagebackend/factory"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/storage/watchcache"
)

// deleteCollectionWorkers run a deletecollection; kube-apiserver's default is 1, which takes seconds
// for a hundred instances.
const deleteCollectionWorkers = 8

// RESTOptions make a genericregistry.Store keep its objects here, behind a watch cache of its own.
// The store's KeyRootFunc and KeyFunc must be resource.Root and resource.Key.
func (b *Backend) RESTOptions(resource Keys, codec runtime.Codec) (generic.RESTOptions, error) {
	if err := resource.Validate(); err != nil {
		return generic.RESTOptions{}, err
	}
	config := storagebackend.NewDefaultConfig(b.prefix, codec)
	config.Transformer = objectTransformer{b.encryptionOf(resource.GroupResource), clusterTransformer{prefix: b.prefix + resource.Prefix()}}
	return generic.RESTOptions{
		StorageConfig:  config.ForResource(resource.GroupResource),
		ResourcePrefix: resource.Prefix(),
		Decorator:      b.decorator(resource),
		// kcp's garbage collector never sees these kinds, and would not remove its finalizers.
		EnableGarbageCollection: false,
		DeleteCollectionWorkers: deleteCollectionWorkers,
	}, nil
}

func (b *Backend) decorator(resource Keys) generic.StorageDecorator {
	return func(
		config *storagebackend.ConfigForResource,
		resourcePrefix string,
		_ func(runtime.Object) (string, error), // calls KeyFunc without a context, hence without a cluster
		newFunc, newListFunc func() runtime.Object,
		attrs storage.AttrFunc,
		_ storage.IndexerFuncs, _ *cache.Indexers, // selectors give the same results without indexes
	) (storage.Interface, factory.DestroyFunc, error) {
		cached := watchcache.New(cacher.Config{
			Versioner:           storage.APIObjectVersioner{},
			GroupResource:       config.GroupResource,
			EventsHistoryWindow: config.EventsHistoryWindow,
			ResourcePrefix:      resourcePrefix,
			KeyFunc:             resource.KeyOf,
			NewFunc:             newFunc,
			NewListFunc:         newListFunc,
			GetAttrsFunc:        attrs,
			Codec:               config.Codec,
		}, history)
		raw, stopRaw, err := b.raw(config, resourcePrefix, newFunc, newListFunc, cached.Decoder())
		if err != nil {
			return nil, nil, err
		}
		source := &cacheSource{Interface: cached.Source(raw), prefix: resourcePrefix, backend: b, cache: cached, made: make(chan struct{})}
		if err := cached.Start(source); err != nil {
			stopRaw()
			return nil, nil, fmt.Errorf("making the watch cache of %s: %w", config.GroupResource, err)
		}
		close(source.made)
		destroy := sync.OnceFunc(func() {
			source.stopped.Store(true)
			source.cache.Stop()
			stopRaw()
		})
		return &clusterStorage{Interface: cached, source: source, resource: resource}, destroy, nil
	}
}

// outdatedPause is how often a cache that needs a newer version of the API tries to read its objects.
const outdatedPause = 30 * time.Second

// historyBytes is the memory for old versions of all kinds: about 2,000 of ordinary instances. Watchers seldom lag further.
const historyBytes = 32 << 20

var history = watchcache.NewHistory(historyBytes)

// raw is etcd without a cache, over the shared client.
func (b *Backend) raw(config *storagebackend.ConfigForResource, resourcePrefix string, newFunc, newListFunc func() runtime.Object, decoder etcd3.Decoder) (storage.Interface, func(), error) {
	store, err := etcd3.New(b.client, b.compactor, config.Codec, newFunc, newListFunc, config.Prefix, resourcePrefix,
		config.GroupResource, config.Transformer, config.LeaseManagerConfig, decoder, storage.APIObjectVersioner{})
	if err != nil {
		return nil, nil, fmt.Errorf("making the storage of %s: %w", config.GroupResource, err)
	}
	return store, store.Close, nil
}

// cacheSource is the storage from which a watch cache is filled.
//
// client-go's reflector prefers to get the initial objects from a watch. It then stores them by namespace and name, and would keep
// only one of several objects with the same name in different logical clusters. So this storage says that it doesn't support such
// watches, and the reflector lists objects instead.
//
// If a cache were incomplete, existing objects would look deleted. So after a start and after each new list, the cache is only used
// when it has as many objects as etcd has keys.
type cacheSource struct {
	storage.Interface
	// prefix of the kind's keys, below the backend's.
	prefix  string
	backend *Backend

	made     chan struct{} // closed once there is a cache, which reads before its constructor returns
	cache    *watchcache.Cache
	complete atomic.Bool
	stopped  atomic.Bool
}

// IsWatchListSemanticsUnSupported makes the reflector list before it watches.
func (s *cacheSource) IsWatchListSemanticsUnSupported() bool { return true }

// GetList is called by the reflector when it fills the cache again. If it fails, the reflector logs an error, and calls it again a second
// later. An object in a newer version of its API can't be read until this storage is replaced, so that case has a pause.
func (s *cacheSource) GetList(ctx context.Context, key string, opts storage.ListOptions, list runtime.Object) error {
	s.complete.Store(false)
	err := s.Interface.GetList(ctx, key, opts, list)
	if apierrors.IsServiceUnavailable(err) {
		select {
		case <-ctx.Done():
		case <-time.After(outdatedPause):
		}
	}
	return err
}

// Watch is called by the reflector once the cache has what was listed, and again when a watch has ended. If the cache
// lacks something, it fails, and the reflector starts over.
func (s *cacheSource) Watch(ctx context.Context, key string, opts storage.ListOptions) (watch.Interface, error) {
	if !s.complete.Load() {
		if err := s.compare(ctx, opts.ResourceVersion); err != nil {
			klog.FromContext(ctx).Error(err, "Watch cache can't be used yet; reading it again", "prefix", key)
			return nil, err
		}
		s.complete.Store(true)
	}
	return s.Interface.Watch(s.onOwnStream(ctx), key, opts)
}

// RequestWatchProgress asks etcd for the revision that the cache's watch has reached. Consistent reads wait for that.
func (s *cacheSource) RequestWatchProgress(ctx context.Context) error {
	return s.Interface.RequestWatchProgress(s.onOwnStream(ctx))
}

// onOwnStream gives each kind its own stream on the shared etcd client, which has one stream for each set of metadata in the
// context. etcd only reports the progress of a stream when all of its watches have reached it. A new watch begins after the newest
// revision. On a shared stream, it would block consistent reads of all other kinds until the next write.
func (s *cacheSource) onOwnStream(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "krop-cache", s.prefix)
}

// compare fails unless the cache has as many objects as etcd had keys at the version that was listed.
func (s *cacheSource) compare(ctx context.Context, resourceVersion string) error {
	<-s.made
	found, err := s.cache.Len(ctx)
	if err != nil {
		return fmt.Errorf("reading the watch cache: %w", err)
	}
	revision, err := storage.APIObjectVersioner{}.ParseResourceVersion(resourceVersion)
	if err != nil {
		return err
	}
	stored, err := s.backend.client.KV.Get(ctx, s.backend.prefix+s.prefix, clientv3.WithPrefix(), clientv3.WithCountOnly(), clientv3.WithRev(int64(revision)))
	if err != nil {
		return fmt.Errorf("counting keys in etcd: %w", err)
	}
	if int64(found) != stored.Count {
		return fmt.Errorf("the watch cache has %d objects, etcd has %d at revision %d", found, stored.Count, revision)
	}
	return nil
}

// retryAfterSeconds is when clients are told to try again while a cache is being filled. That takes
// milliseconds, unless there are thousands of objects.
const retryAfterSeconds = 1

// check fails with 503 while the cache may lack something.
func (s *cacheSource) check() error {
	if s.complete.Load() {
		return nil
	}
	unavailable := apierrors.NewServiceUnavailable("objects of this kind are still being loaded")
	unavailable.ErrStatus.Details = &metav1.StatusDetails{RetryAfterSeconds: retryAfterSeconds}
	return unavailable
}
