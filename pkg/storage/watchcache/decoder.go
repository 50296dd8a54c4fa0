package watchcache

import (
	"context"
	"crypto/sha256"
	"reflect"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage/etcd3"
)

// Decoder is for the storage behind the cache. With it, a list from etcd makes no second copy of what is cached.
func (c *Cache) Decoder() etcd3.Decoder {
	return sharingDecoder{etcd3.NewDefaultDecoder(c.config.Codec, c.config.Versioner), c}
}

type sharingDecoder struct {
	etcd3.Decoder
	cache *Cache
}

// decodedValues are the objects of a load. If etcd compacts the revision of a slow load, the next try only decodes the rest.
type decodedValues map[storedValue]runtime.Object

type storedValue struct {
	revision uint64
	hash     [sha256.Size]byte
}

type decodedValuesKey struct{}

// DecodeListItem implements etcd3.Decoder.
func (d sharingDecoder) DecodeListItem(ctx context.Context, data []byte, revision uint64, newItem func() runtime.Object) (runtime.Object, error) {
	decoded, isLoading := ctx.Value(decodedValuesKey{}).(decodedValues)
	var value storedValue
	if isLoading {
		value = storedValue{revision, sha256.Sum256(data)}
	}
	if object := decoded[value]; object != nil {
		return object, nil
	}
	object, err := d.Decoder.DecodeListItem(ctx, data, revision, newItem)
	if err != nil {
		return nil, err
	}
	object = d.cache.shared(object)
	if isLoading {
		decoded[value] = object
	}
	return object, nil
}

// shared returns an equal object of any cache of the kind, or else its argument.
func (c *Cache) shared(object runtime.Object) runtime.Object {
	key, err := c.config.KeyFunc(object)
	if err != nil {
		return object
	}
	for _, other := range c.current.history.cachesOf(c.config.ResourcePrefix) {
		if cached := other.current.get(key); reflect.DeepEqual(cached, object) {
			return cached
		}
	}
	return object
}
