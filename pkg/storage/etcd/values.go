package etcd

import (
	"context"
	"errors"
	"fmt"
	"path"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Values are bytes under names, beside the API objects. They can't be watched. Safe for concurrent use, also by several replicas.
type Values struct {
	backend *Backend
	folder  string
}

// Values are those in a folder of their own, which must not have the form of a logical cluster's name. ParseKey must not
// accept their keys. They are not encrypted.
func (b *Backend) Values(folder string) *Values {
	return &Values{backend: b, folder: path.Join(b.prefix, folder)}
}

// Get reads a value and its version; nil and 0 if there is none.
func (v *Values) Get(ctx context.Context, name string) (value []byte, version int64, err error) {
	answer, err := v.backend.client.KV.Get(ctx, v.key(name))
	if err != nil {
		return nil, 0, fmt.Errorf("reading %s from etcd: %w", name, err)
	}
	if len(answer.Kvs) == 0 {
		return nil, 0, nil
	}
	return answer.Kvs[0].Value, answer.Kvs[0].ModRevision, nil
}

// Put writes a value. It has a new version then, even if it is the same.
func (v *Values) Put(ctx context.Context, name string, value []byte) error {
	if _, err := v.backend.client.KV.Put(ctx, v.key(name), string(value)); err != nil {
		return fmt.Errorf("writing %s to etcd: %w", name, err)
	}
	return nil
}

// Touch gives a value a new version, as Put of the same would, but doesn't send it again. It returns false if there is none.
func (v *Values) Touch(ctx context.Context, name string) (found bool, err error) {
	_, err = v.backend.client.KV.Put(ctx, v.key(name), "", clientv3.WithIgnoreValue())
	if errors.Is(err, rpctypes.ErrKeyNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("writing %s to etcd: %w", name, err)
	}
	return true, nil
}

// Delete deletes a value if it still has the version. That it hasn't, or is gone, is no error.
func (v *Values) Delete(ctx context.Context, name string, version int64) error {
	key := v.key(name)
	_, err := v.backend.client.KV.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", version)).Then(clientv3.OpDelete(key)).Commit()
	if err != nil {
		return fmt.Errorf("deleting %s from etcd: %w", name, err)
	}
	return nil
}

func (v *Values) key(name string) string { return path.Join(v.folder, name) }
