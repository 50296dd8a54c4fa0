package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/value"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// namespaceField is the field selector that every namespaced kind supports.
const namespaceField = "metadata.namespace"

// clusterStorage is what a genericregistry.Store reads and writes: the watch cache in front of raw storage. It restricts reads to
// their cluster and namespace.
type clusterStorage struct {
	storage.Interface // the cache
	source            *cacheSource
	resource          Keys
}

var _ storage.Interface = &clusterStorage{}

// Get reads from the cache only if the caller accepts an older version.
func (s *clusterStorage) Get(ctx context.Context, key string, opts storage.GetOptions, object runtime.Object) error {
	if opts.ResourceVersion != "" {
		if err := s.source.check(); err != nil {
			return err
		}
	}
	return invalidAsBadRequest(s.Interface.Get(ctx, key, opts, object))
}

// invalidAsBadRequest answers a malformed resourceVersion with 400. The cache's error would become a 500.
func invalidAsBadRequest(err error) error {
	if storage.IsInvalidError(err) {
		return apierrors.NewBadRequest(err.Error())
	}
	return err
}

// GetList lists what the context's cluster and namespace allow.
func (s *clusterStorage) GetList(ctx context.Context, key string, opts storage.ListOptions, list runtime.Object) error {
	opts, err := s.restrict(ctx, opts)
	if err != nil {
		return err
	}
	if isUncached(ctx) {
		return s.source.cache.ListUncached(ctx, key, opts, list)
	}
	if err := s.source.check(); err != nil {
		return err
	}
	return invalidAsBadRequest(s.Interface.GetList(ctx, key, opts, list))
}

// ReadinessCheck fails while the cache can't be read.
func (s *clusterStorage) ReadinessCheck() error {
	if err := s.source.check(); err != nil {
		return err
	}
	return s.Interface.ReadinessCheck()
}

// Watch watches what the context's cluster and namespace allow. krop's own watches, which belong to no API request, get copies
// that may be changed.
func (s *clusterStorage) Watch(ctx context.Context, key string, opts storage.ListOptions) (watch.Interface, error) {
	opts, err := s.restrict(ctx, opts)
	if err != nil {
		return nil, err
	}
	_, isRequest := request.RequestInfoFrom(ctx)
	if !isRequest && s.source.stopped.Load() { // the cache would say 429, and a reflector would try it for ever
		return nil, apierrors.NewResourceExpired("the watch cache has stopped")
	}
	if err := s.source.check(); err != nil {
		return nil, err
	}
	watcher, err := s.Interface.Watch(ctx, key, opts)
	if err != nil {
		return nil, invalidAsBadRequest(err)
	}
	if isRequest {
		return watcher, nil
	}
	return watch.Filter(watcher, ownObject), nil
}

// ownObject copies the object of an event. If three or more watch, it is in a wrapper that lets them share its encoding.
func ownObject(event watch.Event) (watch.Event, bool) {
	if cached, ok := event.Object.(runtime.CacheableObject); ok {
		event.Object = cached.GetObject() // a copy already
	} else if event.Type != watch.Error {
		event.Object = event.Object.DeepCopyObject()
	}
	return event, true
}

// restrict rejects reads without a valid cluster or namespace. A read of one namespace in all clusters has no common prefix of
// keys: it gets a field selector.
func (s *clusterStorage) restrict(ctx context.Context, opts storage.ListOptions) (storage.ListOptions, error) {
	cluster, namespace, err := s.resource.scope(ctx)
	if err != nil {
		return opts, err
	}
	if cluster == Wildcard && namespace != "" {
		inNamespace := fields.OneTermEqualSelector(namespaceField, namespace)
		opts.Predicate.Field = fields.AndSelectors(opts.Predicate.Field, inNamespace)
	}
	return opts, nil
}

// clusterTransformer gives every object that is read the annotation kcp.io/cluster of its key. One stored object without it would
// keep the watch cache of its kind from becoming ready, for all tenants. One with a wrong value would be served to the wrong
// tenant.
type clusterTransformer struct {
	prefix string // of all keys of the kind, ending in a slash
}

var _ value.Transformer = clusterTransformer{}

// TransformFromStorage gives the object the cluster of its key. If that changes it, it is stale: then the next update writes it.
func (t clusterTransformer) TransformFromStorage(_ context.Context, data []byte, key value.Context) ([]byte, bool, error) {
	cluster, ok := t.clusterOf(string(key.AuthenticatedData()))
	if !ok || storedCluster(data) == cluster {
		return data, false, nil
	}
	restored, err := withCluster(data, cluster)
	if err != nil {
		return nil, false, fmt.Errorf("restoring the cluster of %s: %w", key.AuthenticatedData(), err)
	}
	return restored, true, nil
}

// TransformToStorage changes nothing.
func (clusterTransformer) TransformToStorage(_ context.Context, data []byte, _ value.Context) ([]byte, error) {
	return data, nil
}

func (t clusterTransformer) clusterOf(key string) (string, bool) {
	rest, ok := strings.CutPrefix(key, t.prefix)
	if !ok {
		return "", false
	}
	cluster, _, ok := strings.Cut(rest, "/")
	return cluster, ok
}

// storedCluster reads just far enough: objects are stored with sorted fields, so the annotations are
// among the first bytes of even the largest object.
func storedCluster(data []byte) string {
	decoder := json.NewDecoder(bytes.NewReader(data))
	for _, field := range []string{"metadata", "annotations", logicalcluster.AnnotationKey} {
		if !enter(decoder, field) {
			return ""
		}
	}
	token, _ := decoder.Token()
	cluster, _ := token.(string)
	return cluster
}

// enter reads an object up to the value of the field.
func enter(decoder *json.Decoder, field string) bool {
	if token, err := decoder.Token(); err != nil || token != json.Delim('{') {
		return false
	}
	var skipped json.RawMessage
	for decoder.More() {
		if token, err := decoder.Token(); err != nil || token == field {
			return err == nil
		}
		if err := decoder.Decode(&skipped); err != nil {
			return false
		}
	}
	return false
}

func withCluster(data []byte, cluster string) ([]byte, error) {
	object := &unstructured.Unstructured{}
	if err := object.UnmarshalJSON(data); err != nil {
		return nil, err
	}
	v1alpha1.Annotate(object, logicalcluster.AnnotationKey, cluster)
	return object.MarshalJSON()
}
