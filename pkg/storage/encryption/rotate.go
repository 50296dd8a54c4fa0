package encryption

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const (
	// replicasFolder, below the prefix, has the hash of each running replica's configuration.
	replicasFolder = "/encryption/"
	// replicaSeconds is how long the configuration of a replica still counts after it has crashed.
	replicaSeconds = 30
	// comparePeriod is how often the replicas' configurations are compared. It is shorter than the life of any replica that writes.
	comparePeriod = 2 * time.Second
	// rewritePeriod is how often all objects are read again: a KMS changes its key without a restart of krop.
	rewritePeriod = time.Hour
	// retryPeriod follows a failure.
	retryPeriod = 10 * time.Second
	// leaveTimeout keeps an unreachable etcd from delaying the end of krop.
	leaveTimeout = time.Second
)

// Rotate keeps all stored objects encrypted with the first key, and logs when the other keys can be removed. It waits while a replica has
// another configuration, since that one may still write with an old key. ctx must last for as long as this replica writes.
func (c Config) Rotate(ctx context.Context, backend *etcd.Backend) {
	if len(c.loaded.Transformers) == 0 {
		return
	}
	if !c.coversAllResources() {
		klog.FromContext(ctx).Info("the encryption configuration has no entry for *.*: resources that it does not name are stored unencrypted")
	}
	r := &rotation{backend: backend, hash: c.loaded.EncryptionFileContentHash}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := r.run(ctx); ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "stored objects could not be rewritten; keep all encryption keys")
		}
	}, retryPeriod)
	r.leave(ctx)
}

// rotation is one replica's part in a change of keys.
type rotation struct {
	backend *etcd.Backend
	hash    string
	session *concurrency.Session // holds this replica's entry in replicasFolder; nil if there is none
	waiting bool                 // for another replica
	due     time.Time            // of the next rewrite
}

// run ends at the first failure.
func (r *rotation) run(ctx context.Context) error {
	if err := r.join(ctx); err != nil {
		return fmt.Errorf("telling other replicas the configuration: %w", err)
	}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-r.session.Done():
			r.session, r.due = nil, time.Time{}
			return errors.New("the lease in etcd has expired")
		case <-time.After(comparePeriod):
		}
		if err := r.step(ctx); err != nil {
			return err
		}
	}
}

func (r *rotation) join(ctx context.Context) error {
	if r.session != nil {
		return nil
	}
	client := r.backend.Client().Client
	session, err := concurrency.NewSession(client, concurrency.WithTTL(replicaSeconds), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	key := fmt.Sprintf("%s%s%x", r.backend.Prefix(), replicasFolder, session.Lease())
	if _, err := client.Put(ctx, key, r.hash, clientv3.WithLease(session.Lease())); err != nil {
		session.Orphan()
		return err
	}
	r.session = session
	return nil
}

func (r *rotation) leave(ctx context.Context) {
	if r.session == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	_, _ = r.backend.Client().Revoke(ctx, r.session.Lease()) // or else it expires
}

func (r *rotation) step(ctx context.Context) error {
	if err := r.compare(ctx); err != nil || r.waiting || time.Now().Before(r.due) {
		return err
	}
	if err := r.backend.RewriteStale(ctx); err != nil {
		return err
	}
	if err := r.compare(ctx); err != nil || r.waiting {
		return err
	}
	r.due = time.Now().Add(rewritePeriod)
	klog.FromContext(ctx).Info("all stored objects use the first encryption key; the other keys can be removed")
	return nil
}

// compare finds out whether another replica has a different configuration.
func (r *rotation) compare(ctx context.Context) error {
	replicas, err := r.backend.Client().KV.Get(ctx, r.backend.Prefix()+replicasFolder, clientv3.WithPrefix())
	if err != nil {
		return fmt.Errorf("reading the configurations of other replicas: %w", err)
	}
	differs := slices.ContainsFunc(replicas.Kvs, func(replica *mvccpb.KeyValue) bool { return string(replica.Value) != r.hash })
	if differs && !r.waiting {
		r.due = time.Time{}
		klog.FromContext(ctx).Info("another replica has a different encryption configuration; keep all encryption keys")
	}
	r.waiting = differs
	return nil
}
