package leases

import (
	"context"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// AllKnowTickets says that no replica runs which would reject a redirected watch.
func (l *Leases) AllKnowTickets(ctx context.Context) (bool, error) {
	if l == nil {
		return true, nil
	}
	members, err := l.client.Get(ctx, l.prefix+membersFolder, clientv3.WithPrefix())
	if err != nil {
		return false, fmt.Errorf("reading the replicas: %w", err)
	}
	return !slices.ContainsFunc(members.Kvs, func(member *mvccpb.KeyValue) bool {
		return len(member.Value) == 0 || string(member.Value) == knowsShards
	}), nil
}
