// Package etcd makes k8s.io/apiserver's storage aware of logical clusters: keys, watch cache, the
// embedded server and the client.
package etcd

import (
	"context"
	"fmt"
	"path"
	"time"

	"go.etcd.io/etcd/client/v3/kubernetes"
	"k8s.io/apiserver/pkg/storage/etcd3"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/utils/clock"

	"go.opendefense.cloud/krop/pkg/storage/members"
)

const (
	// DefaultPrefix is where all of krop's keys are, except for compactionKey.
	DefaultPrefix = "/krop"
	// DefaultCompactionInterval is how long history is kept at least: as long as kube-apiserver keeps it, so that
	// resourceVersions work for as long as clients expect.
	DefaultCompactionInterval = storagebackend.DefaultCompactInterval
	// healthKey, below the prefix, is read, and never written, to see whether etcd answers.
	healthKey = "/health"
)

// BackendConfig configures what all kinds share.
type BackendConfig struct {
	Client ClientConfig
	// Prefix of all keys; empty for DefaultPrefix.
	Prefix string
	// CompactionInterval is how long history is kept at least; zero for DefaultCompactionInterval.
	CompactionInterval time.Duration
	// Encryption encrypts API objects, but not Values; nil for none.
	Encryption value.ResourceTransformers
}

// Backend is the one client and the one compactor that all kinds share: a client per kind would
// cost 29 goroutines and its own connections. Safe for concurrent use.
type Backend struct {
	client    *kubernetes.Client
	compactor etcd3.Compactor
	stop      func() // of the compactor
	prefix    string

	encryption value.ResourceTransformers // may be nil
	embedded   *Embedded                  // nil unless the server runs in this process
	members    *members.Cluster           // nil if it does
}

// Connect connects to etcd and starts compacting. It fails if etcd can't be read.
func Connect(ctx context.Context, config BackendConfig) (*Backend, error) {
	if config.Prefix == "" {
		config.Prefix = DefaultPrefix
	}
	config.Prefix = path.Join("/", config.Prefix)
	client, cluster, err := config.Client.dial(ctx, config.Prefix)
	if isDenied(err) {
		return nil, prefixDenied(config.Prefix, err)
	}
	if err != nil {
		return nil, err
	}
	if config.CompactionInterval == 0 {
		config.CompactionInterval = DefaultCompactionInterval
	}
	compactor := etcd3.NewCompactor(client.Client, config.CompactionInterval, clock.RealClock{}, nil)
	return &Backend{
		client: client, compactor: compactor, stop: compactor.Stop, prefix: config.Prefix,
		encryption: config.Encryption, embedded: config.Client.embedded, members: cluster,
	}, nil
}

// Client is the shared client, for what isn't an API object: the leases by which replicas share the consumers.
func (b *Backend) Client() *kubernetes.Client { return b.client }

// Members knows which members of etcd work. It is nil if the server runs in this process.
func (b *Backend) Members() *members.Cluster { return b.members }

// Prefix is where all of krop's keys are.
func (b *Backend) Prefix() string { return b.prefix }

// Check reads from etcd, consistently: it fails while there is no quorum. It fails with ErrFull while an embedded server is full.
func (b *Backend) Check(ctx context.Context) error {
	if _, err := b.client.KV.Get(ctx, b.prefix+healthKey); err != nil {
		return fmt.Errorf("reading from etcd: %w", err)
	}
	if b.embedded != nil && len(b.embedded.spaceAlarms()) > 0 {
		return ErrFull
	}
	return nil
}

// Close stops compacting and closes the client. Destroy the stores first.
func (b *Backend) Close() {
	b.stop()
	_ = b.client.Close()
	b.members.Close()
}
