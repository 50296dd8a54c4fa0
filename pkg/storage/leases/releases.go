package leases

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// These are what a replica understands beyond the previous release.
const knowsSecrets, knowsStages = "secrets", "stages"

// registration is the value that a replica registers with. A replica of the previous release looks for the first two words in it.
const registration = "shards,tickets," + knowsSecrets + "," + knowsStages

// AllKnowSecrets says that no replica runs which answers 404 at an address with a secret.
func (l *Leases) AllKnowSecrets(ctx context.Context) (bool, error) {
	return l.allKnow(ctx, knowsSecrets)
}

// AllKnowStages says that no replica runs which ignores the stages of a rollout.
func (l *Leases) AllKnowStages(ctx context.Context) (bool, error) {
	return l.allKnow(ctx, knowsStages)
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
