// Package storageid reads the identity of krop's storage. That tells its children from those of another or a lost storage.
package storageid

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/util/uuid"
)

// Key is where etcd has the identity of the storage, below the prefix.
const Key = "/installation"

// Installation identifies the storage of instances, and with it the krop whose children are on a host that others
// share. It is stored like Since, under a key of its own: children with another identity are never deleted by this krop.
func Installation(ctx context.Context, client *clientv3.Client, key string) (string, error) {
	id, err := readOrCreate(ctx, client, key, string(uuid.NewUUID()))
	if err != nil {
		return "", fmt.Errorf("reading the identity of the installation: %w", err)
	}
	return id, nil
}

// readOrCreate returns the value of the key, which is set if there is none. It is read first, since etcd may be full and reject writes.
func readOrCreate(ctx context.Context, client *clientv3.Client, key, initial string) (string, error) {
	found, err := client.Get(ctx, key)
	if err != nil {
		return "", err
	}
	if len(found.Kvs) > 0 {
		return string(found.Kvs[0].Value), nil
	}
	answer, err := client.Txn(ctx).
		If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).
		Then(clientv3.OpPut(key, initial)).
		Else(clientv3.OpGet(key)).
		Commit()
	if err != nil {
		return "", err
	}
	if answer.Succeeded {
		return initial, nil
	}
	return string(answer.Responses[0].GetResponseRange().Kvs[0].Value), nil // another replica was first
}
