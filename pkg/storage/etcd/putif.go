package etcd

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// PutIf writes a value if it still has the version that Get has returned, which is 0 if there was none.
func (v *Values) PutIf(ctx context.Context, name string, value []byte, version int64) (written bool, err error) {
	key := v.key(name)
	answer, err := v.backend.client.KV.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", version)).Then(clientv3.OpPut(key, string(value))).Commit()
	if err != nil {
		return false, fmt.Errorf("writing %s to etcd: %w", name, err)
	}
	return answer.Succeeded, nil
}
