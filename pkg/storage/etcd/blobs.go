package etcd

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/storage/value"
)

// Blobs are JSON documents of workspaces that are not served, and too large for a watch cache. Their keys are those of API objects in
// krop's own workspace, with a namespace for each owner, so encryption and the rotation of keys cover them. Safe for concurrent use.
type Blobs struct {
	backend  *Backend
	resource schema.GroupResource
	values   *Values
}

// BlobKey names a blob.
type BlobKey struct {
	Owner logicalcluster.Name
	Name  string
}

func (k BlobKey) path() string { return path.Join(k.Owner.String(), k.Name) }

// Blobs are those of a resource that no kind has. home is the cluster of krop's own export.
func (b *Backend) Blobs(home logicalcluster.Name, resource schema.GroupResource) *Blobs {
	return &Blobs{backend: b, resource: resource, values: b.Values(Keys{ExportCluster: home, GroupResource: resource}.Prefix() + home.String())}
}

// Get returns nil if there is no such blob.
func (b *Blobs) Get(ctx context.Context, key BlobKey) (json.RawMessage, error) {
	answer, err := b.backend.client.KV.Get(ctx, b.values.key(key.path()))
	if err != nil {
		return nil, fmt.Errorf("reading %s from etcd: %w", key.path(), err)
	}
	if len(answer.Kvs) == 0 {
		return nil, nil
	}
	plain, _, err := b.backend.decrypt(ctx, b.resource, answer.Kvs[0])
	return plain, err
}

// Put writes a blob, which then has a new version.
func (b *Blobs) Put(ctx context.Context, key BlobKey, document json.RawMessage) error {
	encrypted, err := b.encrypt(ctx, key, document)
	if err != nil {
		return err
	}
	return b.values.Put(ctx, key.path(), encrypted)
}

// PutIfAbsent writes a blob unless there is one, and returns the one that is stored then.
func (b *Blobs) PutIfAbsent(ctx context.Context, key BlobKey, document json.RawMessage) (json.RawMessage, error) {
	encrypted, err := b.encrypt(ctx, key, document)
	if err != nil {
		return nil, err
	}
	stored := b.values.key(key.path())
	isAbsent := clientv3.Compare(clientv3.CreateRevision(stored), "=", 0)
	if _, err := b.backend.client.KV.Txn(ctx).If(isAbsent).Then(clientv3.OpPut(stored, string(encrypted))).Commit(); err != nil {
		return nil, fmt.Errorf("writing %s to etcd: %w", key.path(), err)
	}
	return b.Get(ctx, key)
}

func (b *Blobs) encrypt(ctx context.Context, key BlobKey, document json.RawMessage) ([]byte, error) {
	encrypted, err := b.backend.encryptionOf(b.resource).TransformToStorage(ctx, document, value.DefaultContext(b.values.key(key.path())))
	if err != nil {
		return nil, fmt.Errorf("encrypting %s: %w", key.path(), err)
	}
	return encrypted, nil
}

// Versions returns the keys of all blobs with their versions.
func (b *Blobs) Versions(ctx context.Context) (map[BlobKey]int64, error) {
	folder := b.values.folder + "/"
	answer, err := b.backend.client.KV.Get(ctx, folder, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, fmt.Errorf("listing %s in etcd: %w", b.resource, err)
	}
	versions := make(map[BlobKey]int64, len(answer.Kvs))
	for _, stored := range answer.Kvs {
		owner, name, _ := strings.Cut(strings.TrimPrefix(string(stored.Key), folder), "/")
		versions[BlobKey{Owner: logicalcluster.Name(owner), Name: name}] = stored.ModRevision
	}
	return versions, nil
}

// Delete deletes a blob if it still has the version. That it hasn't, or is gone, is no error.
func (b *Blobs) Delete(ctx context.Context, key BlobKey, version int64) error {
	return b.values.Delete(ctx, key.path(), version)
}
