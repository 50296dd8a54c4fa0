// Package leases divides the consumers among the replicas of krop, by leases in etcd.
package leases

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// leaseSlices is into how many parts consumer clusters are divided: enough that a dozen replicas
	// have about as many each, few enough that moving them is a handful of writes. All replicas must agree on it.
	leaseSlices = 64

	// leaseTTL is how long a replica that died keeps its slices. etcd's client renews at a third of it.
	leaseTTL = 10 * time.Second

	// leaseRetry is the pause before a lost lease is asked for anew.
	leaseRetry = time.Second

	// Folders in etcd, below the prefix of the leases.
	membersFolder, slicesFolder = "/members/", "/slices/"
)

// Leases divide the consumers' clusters among replicas that share an etcd. A single replica has none: nil owns all clusters.
//
// Each replica registers itself under a lease, and claims the slices that belong to it by a hash of its name. A slice is a key
// under the same lease: it has one owner, and the next one waits until the key is gone.
//
// A replica whose lease has ended gives up its slices when its client notices; until then two may reconcile one
// instance, which resourceVersions make harmless.
type Leases struct {
	client *clientv3.Client
	prefix string
	name   string
	ttl    time.Duration
	// counted is told the number of replicas.
	counted func(replicas int)

	mutex  sync.RWMutex
	owned  [leaseSlices]bool
	gained []func(owns func(logicalcluster.Name) bool)

	changed concurrent.Signal
}

// New makes the leases of a replica. prefix is where they are kept in etcd, apart from
// everything else; name is the replica's own, which no other one has.
func New(client *clientv3.Client, prefix, name string) *Leases {
	return &Leases{client: client, prefix: strings.TrimSuffix(prefix, "/"), name: name, ttl: leaseTTL, counted: func(int) {}}
}

// Owns says whether this replica reconciles the cluster's instances now. For a moment two replicas may both do so:
// resourceVersions keep them from harm.
func (l *Leases) Owns(cluster logicalcluster.Name) bool {
	if l == nil {
		return true
	}
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	return l.owned[SliceOf(cluster)]
}

// Subscribe calls gained whenever clusters come to this replica; its argument says which.
func (l *Leases) Subscribe(gained func(owns func(logicalcluster.Name) bool)) {
	if l == nil {
		return
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.gained = append(l.gained, gained)
}

// CountReplicas calls counted with the number of live replicas whenever it may have changed. It must be called before Run.
func (l *Leases) CountReplicas(counted func(replicas int)) {
	if l != nil {
		l.counted = counted
	}
}

// Changed is closed when this replica next gains or loses clusters.
func (l *Leases) Changed() <-chan struct{} {
	if l == nil {
		return nil
	}
	return l.changed.Changed()
}

// Run claims this replica's slices until ctx ends, and releases them then.
func (l *Leases) Run(ctx context.Context) {
	for l != nil && ctx.Err() == nil {
		err := l.hold(ctx)
		l.Set(nil)
		if ctx.Err() != nil {
			return
		}
		klog.FromContext(ctx).Error(err, "lease of this replica has ended; asking for another", "replica", l.name)
		_ = concurrent.Sleep(ctx, leaseRetry) // the loop sees the end too
	}
}

// hold keeps one lease until it ends.
func (l *Leases) hold(ctx context.Context) error {
	seconds := int(l.ttl / time.Second)
	// The session would ask for it under the client's context, which outlives ctx.
	lease, err := l.client.Grant(ctx, int64(seconds))
	if err != nil {
		return fmt.Errorf("asking for a lease: %w", err)
	}
	session, err := concurrency.NewSession(l.client, concurrency.WithLease(lease.ID), concurrency.WithTTL(seconds))
	if err != nil {
		return fmt.Errorf("keeping a lease: %w", err)
	}
	defer func() { _ = session.Close() }() // releases the slices; if that fails, the lease runs out
	return l.divide(ctx, session)
}

// divide registers this replica, and then claims and releases slices after every change among the replicas.
func (l *Leases) divide(ctx context.Context, session *concurrency.Session) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	registered, err := l.client.Put(ctx, l.prefix+membersFolder+l.name, registration, clientv3.WithLease(session.Lease()))
	if err != nil {
		return fmt.Errorf("registering this replica: %w", err)
	}
	// The first event is this registration.
	events := l.client.Watch(clientv3.WithRequireLeader(ctx), l.prefix+"/", clientv3.WithPrefix(), clientv3.WithRev(registered.Header.Revision))
	for {
		select {
		case <-session.Done():
			return concurrency.ErrSessionExpired
		case <-ctx.Done():
			return ctx.Err()
		case response, ok := <-events:
			if err := response.Err(); err != nil || !ok {
				return fmt.Errorf("watching the other replicas: %w", err)
			}
		}
		if err := l.rebalance(ctx, session.Lease()); err != nil {
			return fmt.Errorf("dividing the slices: %w", err)
		}
	}
}

// rebalance releases the slices that belong to another replica now, and claims those that belong to this one and are free. Both
// are events, after which the claimed ones are used.
func (l *Leases) rebalance(ctx context.Context, lease clientv3.LeaseID) error {
	read, err := l.client.Get(ctx, l.prefix+"/", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	var members []string
	owners := map[string]string{}
	for _, kv := range read.Kvs {
		if member, ok := strings.CutPrefix(string(kv.Key), l.prefix+membersFolder); ok {
			members = append(members, member)
		} else {
			owners[string(kv.Key)] = string(kv.Value)
		}
	}
	if !slices.Contains(members, l.name) {
		return concurrency.ErrSessionExpired
	}
	l.counted(len(members))
	var owned []int
	var changes []clientv3.Txn
	for slice := range leaseSlices {
		key := l.prefix + slicesFolder + strconv.Itoa(slice)
		ours := preferred(members, slice) == l.name
		switch owner, taken := owners[key]; {
		case ours && owner == l.name:
			owned = append(owned, slice)
		case ours && !taken:
			free := clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
			changes = append(changes, l.client.Txn(ctx).If(free).Then(clientv3.OpPut(key, l.name, clientv3.WithLease(lease))))
		case owner == l.name:
			still := clientv3.Compare(clientv3.Value(key), "=", l.name)
			changes = append(changes, l.client.Txn(ctx).If(still).Then(clientv3.OpDelete(key)))
		}
	}
	l.Set(owned) // before anything is released
	for _, change := range changes {
		if _, err := change.Commit(); err != nil {
			return err
		}
	}
	return nil
}

// preferred is the replica to which a slice belongs: the one with the highest hash. When replicas come or go, only their own
// slices move.
func preferred(members []string, slice int) string {
	rank := func(member string) uint64 { return hash(member + "/" + strconv.Itoa(slice)) }
	return slices.MaxFunc(members, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
}

// Set replaces the owned slices, and calls the subscribers if some are new. Run calls it after every change.
func (l *Leases) Set(owned []int) {
	var now, added [leaseSlices]bool
	gain := false
	l.mutex.Lock()
	for _, slice := range owned {
		now[slice] = true
		added[slice] = !l.owned[slice]
		gain = gain || added[slice]
	}
	if l.owned != now {
		l.owned = now
		l.changed.Broadcast()
	}
	subscribers := slices.Clone(l.gained)
	l.mutex.Unlock()
	if !gain {
		return
	}
	for _, gained := range subscribers {
		gained(func(cluster logicalcluster.Name) bool { return added[SliceOf(cluster)] })
	}
}

// SliceOf returns the slice that a cluster is in.
func SliceOf(cluster logicalcluster.Name) int { return int(hash(cluster.String()) % leaseSlices) }

// hash is the same in every process, as replicas must agree.
func hash(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:8])
}
