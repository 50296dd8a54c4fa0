// Package tickets keeps single-use tickets in etcd, so that one replica can issue them and any other can accept them.
//
// A ticket is random, and etcd has only a hash of it. So there is no key to share or rotate, and a backup gives nobody a ticket.
// Issuing writes and spending deletes: a full etcd issues none, but still accepts those that it has issued.
package tickets

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
)

const (
	// folder is below the prefix of all keys.
	folder = "/tickets/"
	// leaseSeconds is when etcd deletes unspent tickets, by its own clock.
	leaseSeconds = 30
	// batchPeriod is how long new tickets share one lease, and how long none is issued after a failure.
	batchPeriod = 10 * time.Second
	// maxAge also holds after a restore or an election, which renew all leases. It leaves room for replicas whose clocks differ.
	maxAge = time.Minute
	// callTimeout bounds how long a request waits for an etcd that doesn't answer.
	callTimeout = 5 * time.Second
)

// ErrInvalid is returned for a ticket that is unknown, spent or expired, or was issued for another Use.
var ErrInvalid = errors.New("the ticket is not valid")

// Ticket is a secret. It needs no escaping in a URL.
type Ticket string

// Use is what a ticket is good for.
type Use struct {
	// Request has to be the same when the ticket is spent.
	Request string
	// User is empty if it is unknown. It is compared if it is known both times.
	User string
}

// Store issues and spends tickets. Safe for concurrent use, also by several replicas.
type Store struct {
	client *clientv3.Client
	prefix string
	clock  clock.PassiveClock

	mutex sync.Mutex
	batch batch
}

// batch is the lease for new tickets, or the reason why there are none.
type batch struct {
	lease clientv3.LeaseID
	err   error
	until time.Time
}

// record is the stored value of a ticket.
type record struct {
	Issued   time.Time `json:"issued"`
	UserHash string    `json:"userHash,omitempty"`
}

// New makes a store below the prefix of krop's keys. It does not call etcd.
func New(client *clientv3.Client, prefix string, clock clock.PassiveClock) *Store {
	return &Store{client: client, prefix: prefix + folder, clock: clock}
}

// Issue returns a new ticket. After a failure, which it logs, it fails at once for a while.
func (s *Store) Issue(ctx context.Context, use Use) (Ticket, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout) // a client that leaves is no failure of etcd
	defer cancel()
	lease, err := s.lease(ctx)
	if err != nil {
		return "", err
	}
	ticket, stored := Ticket(rand.Text()), record{Issued: s.clock.Now()}
	if use.User != "" {
		stored.UserHash = ticket.hash(use.User)
	}
	value, err := json.Marshal(stored)
	if err != nil {
		return "", fmt.Errorf("encoding a ticket: %w", err)
	}
	if _, err := s.client.Put(ctx, s.prefix+ticket.hash(use.Request), string(value), clientv3.WithLease(lease)); err != nil {
		err = fmt.Errorf("storing a ticket: %w", err)
		s.giveUp(ctx, lease, err)
		return "", err
	}
	return ticket, nil
}

// Spend succeeds once for each ticket. Any error but ErrInvalid is one of etcd.
func (s *Store) Spend(ctx context.Context, ticket Ticket, use Use) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	key := s.prefix + ticket.hash(use.Request)
	found, err := s.client.Get(ctx, key) // anybody can send tickets, and only valid ones may cause a write
	if err != nil {
		return fmt.Errorf("reading a ticket: %w", err)
	}
	var stored record
	if len(found.Kvs) == 0 || json.Unmarshal(found.Kvs[0].Value, &stored) != nil {
		return ErrInvalid
	}
	isOfAnother := stored.UserHash != "" && use.User != "" && stored.UserHash != ticket.hash(use.User)
	if isOfAnother || s.clock.Since(stored.Issued) > maxAge {
		return ErrInvalid
	}
	spent, err := s.client.Delete(ctx, key)
	if err != nil {
		return fmt.Errorf("spending a ticket: %w", err)
	}
	if spent.Deleted == 0 { // another request was first
		return ErrInvalid
	}
	return nil
}

func (t Ticket) hash(text string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q%q", t, text))
	return hex.EncodeToString(sum[:])
}

func (s *Store) lease(ctx context.Context) (clientv3.LeaseID, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if !s.clock.Now().Before(s.batch.until) {
		lease, err := s.grant(ctx)
		s.beginBatch(ctx, lease, err)
	}
	return s.batch.lease, s.batch.err
}

func (s *Store) grant(ctx context.Context) (clientv3.LeaseID, error) {
	granted, err := s.client.Grant(ctx, leaseSeconds)
	if err != nil {
		return clientv3.NoLease, fmt.Errorf("asking for a lease: %w", err)
	}
	return granted.ID, nil
}

// giveUp ends the batch of a lease with which a write has failed.
func (s *Store) giveUp(ctx context.Context, lease clientv3.LeaseID, err error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.batch.lease == lease {
		s.beginBatch(ctx, clientv3.NoLease, err)
	}
}

// beginBatch needs the mutex.
func (s *Store) beginBatch(ctx context.Context, lease clientv3.LeaseID, err error) {
	if err != nil && s.batch.err == nil {
		klog.FromContext(ctx).Info("no tickets are issued for now: watches are not redirected, and no session opens", "err", err)
	}
	s.batch = batch{lease: lease, err: err, until: s.clock.Now().Add(batchPeriod)}
}
