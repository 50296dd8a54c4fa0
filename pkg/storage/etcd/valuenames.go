package etcd

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Versions returns the names that begin with a prefix, and the versions of their values.
func (v *Values) Versions(ctx context.Context, prefix string) (map[string]int64, error) {
	folder := v.folder + "/"
	answer, err := v.backend.client.KV.Get(ctx, folder+prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, fmt.Errorf("reading %s from etcd: %w", prefix, err)
	}
	versions := make(map[string]int64, len(answer.Kvs))
	for _, found := range answer.Kvs {
		versions[strings.TrimPrefix(string(found.Key), folder)] = found.ModRevision
	}
	return versions, nil
}
