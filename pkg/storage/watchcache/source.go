package watchcache

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/storage"
)

// etcdEntries lists entries from etcd, for the lists that Kubernetes' cache can't answer.
type etcdEntries struct {
	storage.Interface
	cache *Cache
}

// GetList implements storage.Interface.
func (s etcdEntries) GetList(ctx context.Context, key string, opts storage.ListOptions, into runtime.Object) error {
	list, entries := s.cache.config.NewListFunc(), into.(*entryList)
	if err := s.cache.ListUncached(ctx, key, opts, list); err != nil {
		return err
	}
	entries.Items = make([]entry, 0, meta.LenList(list))
	err := meta.EachListItemWithAlloc(list, func(object runtime.Object) error {
		listed, err := s.cache.entryOf(object)
		if err == nil {
			entries.Items = append(entries.Items, *listed)
		}
		return err
	})
	if err != nil {
		return err
	}
	return copyListMeta(entries, list)
}

func copyListMeta(to, from runtime.Object) error {
	metadata, err := meta.ListAccessor(from)
	if err != nil {
		return err
	}
	versioner := storage.APIObjectVersioner{}
	revision, err := versioner.ParseResourceVersion(metadata.GetResourceVersion())
	if err != nil {
		return err
	}
	return versioner.UpdateList(to, revision, metadata.GetContinue(), metadata.GetRemainingItemCount())
}

// source fills Kubernetes' cache. Only its reflector lists and watches here, one call at a time.
type source struct {
	etcdEntries
	decoded decodedValues
}

// GetList returns all objects, whatever the limit. It ends when the cache stops; the reflector's context never ends.
func (s *source) GetList(_ context.Context, key string, opts storage.ListOptions, into runtime.Object) error {
	opts.Predicate.Limit = 0
	if err := s.etcdEntries.GetList(context.WithValue(s.cache.running, decodedValuesKey{}, s.decoded), key, opts, into); err != nil {
		if !apierrors.IsResourceExpired(err) { // it may fail for ever, and collect each version of the other objects
			s.decoded = decodedValues{}
		}
		return err
	}
	s.cache.current.replaceAll(into.(*entryList).Items)
	return nil
}

// Watch implements storage.Interface.
func (s *source) Watch(ctx context.Context, key string, opts storage.ListOptions) (watch.Interface, error) {
	s.decoded = decodedValues{}
	objects, err := s.Interface.Watch(ctx, key, opts)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	return sourceWatch{convertWatch(ctx, objects, 0, s.record), cancel}, nil
}

type sourceWatch struct {
	watch.Interface
	cancel context.CancelFunc
}

// Stop waits until the watch has ended, so that none of its events is recorded after the next list.
func (w sourceWatch) Stop() {
	w.cancel()
	for range w.ResultChan() {
	}
}

func (s *source) record(_ context.Context, event watch.Event) (runtime.Object, error) {
	if event.Type == watch.Bookmark {
		resourceVersion, err := meta.NewAccessor().ResourceVersion(event.Object)
		return &entry{ObjectMeta: &metav1.ObjectMeta{ResourceVersion: resourceVersion}}, err
	}
	next, err := s.cache.entryOf(event.Object)
	if err != nil {
		return nil, err
	}
	s.cache.current.record(next.version, event.Type == watch.Deleted)
	return next, nil
}
