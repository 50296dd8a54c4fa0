package leases

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// What a replica understands, beyond what all releases do.
const (
	knowsShards, knowsTickets, knowsSecrets = "shards", "tickets", "secrets"
	// registration is the value that a replica registers with.
	registration = knowsShards + "," + knowsTickets + "," + knowsSecrets
)

// AllKnowTickets says that no replica runs which would reject a redirected watch.
func (l *Leases) AllKnowTickets(ctx context.Context) (bool, error) {
	return l.allKnow(ctx, knowsTickets)
}

// AllKnowSecrets says that no replica runs which answers 404 at an address with a secret.
func (l *Leases) AllKnowSecrets(ctx context.Context) (bool, error) {
	return l.allKnow(ctx, knowsSecrets)
}

func (l *Leases) allKnow(ctx context.Context, feature string) (bool, error) {
	if l == nil {
		return true, nil
	}
	members, err := l.client.Get(ctx, l.prefix+membersFolder, clientv3.WithPrefix())
	if err != nil {
		return false, fmt.Errorf("reading the replicas: %w", err)
	}
	return !slices.ContainsFunc(members.Kvs, func(member *mvccpb.KeyValue) bool {
		return !slices.Contains(strings.Split(string(member.Value), ","), feature)
	}), nil
}
