package gc

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"

	"go.opendefense.cloud/krop/internal/concurrent/leases"
)

// Leases divide the consumers' clusters among replicas that share an etcd. A single replica has none: nil owns all clusters.
type Leases leases.Leases

// NewLeases makes the leases of a replica. prefix is where they are kept in etcd; name is unique among the replicas.
func NewLeases(client *clientv3.Client, prefix, name string) *Leases {
	return (*Leases)(leases.New(client, prefix, name))
}

// Owns says whether this replica reconciles the cluster's instances now.
func (l *Leases) Owns(cluster logicalcluster.Name) bool { return (*leases.Leases)(l).Owns(cluster) }

// Subscribe calls gained whenever clusters come to this replica; its argument says which.
func (l *Leases) Subscribe(gained func(owns func(logicalcluster.Name) bool)) {
	(*leases.Leases)(l).Subscribe(gained)
}

// Run claims this replica's clusters until ctx ends, and releases them then.
func (l *Leases) Run(ctx context.Context) { (*leases.Leases)(l).Run(ctx) }
