package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/apiserver/pkg/storage/value/encrypt/identity"
)

// ErrUndecryptable is returned if the key of a stored object is missing or wrong.
var ErrUndecryptable = errors.New("a stored object can't be decrypted")

// encryptedHeader begins an encrypted value. It names the provider and the key.
var encryptedHeader = regexp.MustCompile(`^k8s:enc:(\w+):v\d+:([^:]*):`)

func (b *Backend) encryptionOf(resource schema.GroupResource) value.Transformer {
	if b.encryption == nil {
		return identity.NewEncryptCheckTransformer()
	}
	return b.encryption.TransformerForResource(resource)
}

// decrypt also says whether the value is stale: written with another key than the first.
func (b *Backend) decrypt(ctx context.Context, resource schema.GroupResource, stored *mvccpb.KeyValue) (plain []byte, stale bool, err error) {
	plain, stale, err = b.encryptionOf(resource).TransformFromStorage(ctx, stored.Value, value.DefaultContext(stored.Key))
	if err == nil && !bytes.Equal(plain, stored.Value) && !json.Valid(plain) { // aescbc doesn't always notice a wrong key
		err = errors.New("the key does not fit")
	}
	if err == nil {
		return plain, stale, nil
	}
	needed := "identity"
	if header := encryptedHeader.FindSubmatch(stored.Value); header != nil {
		needed = fmt.Sprintf("%s %q", header[1], header[2])
	}
	return nil, false, fmt.Errorf("%w: %q was written with %s, which is missing or different in --encryption-provider-config (%w)", ErrUndecryptable, stored.Key, needed, err)
}

// RewriteStale encrypts with the first key all objects that were written with another one or with none, also those of kinds that
// are not served. Only their resourceVersions change. An embedded server then drops the former values from its database.
func (b *Backend) RewriteStale(ctx context.Context) error {
	rewritten := false
	err := b.eachStored(ctx, func(key string, stored *mvccpb.KeyValue) error {
		object, is := ParseKey(key)
		if !is {
			return nil
		}
		plain, stale, err := b.decrypt(ctx, object.Resource, stored)
		if err != nil || !stale {
			return err
		}
		rewritten = true
		return b.rewrite(ctx, object.Resource, stored, plain)
	})
	if err != nil || !rewritten || b.embedded == nil {
		return err
	}
	return b.embedded.shrink(ctx)
}

// rewrite leaves an object alone that was changed or deleted since it was read.
func (b *Backend) rewrite(ctx context.Context, resource schema.GroupResource, stored *mvccpb.KeyValue, plain []byte) error {
	key := string(stored.Key)
	encrypted, err := b.encryptionOf(resource).TransformToStorage(ctx, plain, value.DefaultContext(key))
	if err != nil {
		return fmt.Errorf("encrypting %q: %w", key, err)
	}
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", stored.ModRevision)
	if _, err := b.client.KV.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, string(encrypted))).Commit(); err != nil {
		return fmt.Errorf("writing %q to etcd: %w", key, err)
	}
	return nil
}

// objectTransformer encrypts the objects of one kind. It gives those that it has decrypted their cluster.
type objectTransformer struct {
	value.Transformer
	cluster clusterTransformer
}

// TransformFromStorage implements value.Transformer.
func (t objectTransformer) TransformFromStorage(ctx context.Context, data []byte, key value.Context) ([]byte, bool, error) {
	plain, stale, err := t.Transformer.TransformFromStorage(ctx, data, key)
	if err != nil {
		return nil, false, fmt.Errorf("%w: %w", ErrUndecryptable, err)
	}
	plain, changed, err := t.cluster.TransformFromStorage(ctx, plain, key)
	return plain, stale || changed, err
}
