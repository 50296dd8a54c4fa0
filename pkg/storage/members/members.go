// Package members sends the calls of an etcd client to those members of the cluster that work, and notices when none does, or when
// the cluster has lost data.
//
// etcd's client sends calls to every member that accepts a connection. But a member that is frozen, or cut off from its peers, does
// that too. A member works if it answers a linearizable read, which takes a quorum and needs no right beyond krop's prefix.
package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// outageTime is how long no member answers before etcd counts as unreachable. An election takes a second or two.
	outageTime = 5 * time.Second
	// outageFailures is how many probes of each member must have failed by then. The first may have failed because krop was paused.
	outageFailures = 2
)

// Cluster is etcd as one client sees it. A nil Cluster stands for the embedded etcd, which is always reachable. Safe for concurrent use.
type Cluster struct {
	client  *clientv3.Client
	log     klog.Logger
	members []*member
	witness *witness
	probing sync.WaitGroup
	stop    context.CancelFunc

	mutex sync.Mutex // also guards the fields of the members
	turn  int
	// answered is when the latest call was sent that a quorum has answered.
	answered time.Time
	// reachable has ended while etcd is unreachable, which it is before the first answer.
	reachable   context.Context
	beginOutage context.CancelFunc
	changed     concurrent.Signal
}

// member is one address. A balancer may have several members behind it.
type member struct {
	address string
	link    *link // only replaced by the member's probes
	works   bool
	// failures counts the probes that have failed in a row. The first was sent at failingSince, and the last has failed with err.
	failures     int
	failingSince time.Time
	err          error
}

// New returns a cluster that is not started. idKey is the key that has the identity of the storage.
func New(idKey string) *Cluster {
	c := &Cluster{witness: newWitness(idKey), stop: func() {}}
	c.reachable, c.beginOutage = context.WithCancel(context.Background())
	c.beginOutage()
	return c
}

// DialOptions are for the client that Start gets.
func (c *Cluster) DialOptions() []grpc.DialOption {
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(c.call), grpc.WithChainStreamInterceptor(c.stream)}
}

// Start probes the members until Close, and waits until one works. If ctx ends first, it says what is wrong with each.
func (c *Cluster) Start(ctx context.Context, client *clientv3.Client) error {
	c.client, c.log = client, klog.FromContext(ctx)
	for _, address := range client.Endpoints() {
		first, err := c.dial(address)
		if err != nil {
			return err
		}
		c.members = append(c.members, &member{address: address, link: first})
	}
	probing, stop := context.WithCancel(context.WithoutCancel(ctx))
	c.stop = stop
	for _, m := range c.members {
		c.probing.Go(func() { c.follow(probing, m) })
	}
	if err := c.Await(ctx); err != nil {
		return errors.Join(err, c.problems())
	}
	return nil
}

// Close ends all calls.
func (c *Cluster) Close() {
	if c == nil {
		return
	}
	c.stop()
	c.probing.Wait()
	for _, m := range c.members {
		m.link.close()
	}
}

// WhileReachable returns a context that ends when etcd becomes unreachable. It has ended already during an outage.
func (c *Cluster) WhileReachable() context.Context {
	if c == nil {
		return context.Background()
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.reachable
}

// Await waits for the end of an outage.
func (c *Cluster) Await(ctx context.Context) error {
	if c == nil {
		return nil
	}
	for {
		changed := c.changed.Changed()
		if c.WhileReachable().Err() == nil {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-c.client.Ctx().Done():
			return c.client.Ctx().Err()
		case <-c.witness.lost.Done():
			return c.unreachable()
		}
	}
}

// AwaitLoss returns an error once etcd is proven to have lost data, and nil if ctx ends first. No call passes after that, since all that
// the process has read is void.
func (c *Cluster) AwaitLoss(ctx context.Context) error {
	if c == nil {
		<-ctx.Done()
		return nil
	}
	select {
	case <-c.witness.lost.Done():
		return context.Cause(c.witness.lost)
	case <-ctx.Done():
		return nil
	}
}

// next returns the link for a call: that of a member that works, or else of any. It is nil during an outage.
func (c *Cluster) next() *link {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.reachable.Err() != nil {
		return nil
	}
	anyWorks := slices.ContainsFunc(c.members, func(m *member) bool { return m.works })
	for {
		c.turn = (c.turn + 1) % len(c.members)
		if m := c.members[c.turn]; m.works || !anyWorks {
			m.link.isUsed = true
			return m.link
		}
	}
}

// noteAnswer records that a quorum has answered a call, and ends an outage.
func (c *Cluster) noteAnswer(sent time.Time) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.reachable.Err() != nil && c.witness.lost.Err() == nil {
		if !c.answered.IsZero() {
			c.log.Info("the storage can be reached again", "after", time.Since(c.answered).Round(time.Second))
		}
		c.reachable, c.beginOutage = context.WithCancel(c.witness.lost)
		c.changed.Broadcast()
	}
	if sent.After(c.answered) {
		c.answered = sent
	}
}

func (c *Cluster) noteWorking(m *member) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if m.failures >= outageFailures && !c.answered.IsZero() {
		c.log.Info("a member of etcd works again", "address", m.address)
	}
	m.works, m.failures, m.err = true, 0, nil
}

// noteFailure records a failed probe. It says whether the calls that wait for the member should give up: that is of no use while
// the whole cluster is only slow, or elects a leader.
func (c *Cluster) noteFailure(m *member, sent time.Time, err error) (giveUp bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if m.failures == 0 {
		m.failingSince = sent
	}
	m.works, m.err = false, err
	m.failures++
	if m.failures == outageFailures && !c.answered.IsZero() {
		c.log.Error(err, "a member of etcd does not work", "address", m.address)
	}
	allFail := !slices.ContainsFunc(c.members, func(m *member) bool { return m.failures < outageFailures })
	if allFail && time.Since(c.answered) >= outageTime && c.reachable.Err() == nil {
		c.log.Error(err, "the storage can't be reached: no member of etcd works, so requests for objects get 503")
		c.beginOutage()
	}
	anotherWorks := slices.ContainsFunc(c.members, func(m *member) bool { return m.works }) && c.answered.After(m.failingSince)
	return m.link.isUsed && (anotherWorks || c.reachable.Err() != nil)
}

// replace ends the calls of a member's link.
func (c *Cluster) replace(m *member, with *link) {
	c.mutex.Lock()
	old := m.link
	m.link = with
	c.mutex.Unlock()
	old.close()
}

func (c *Cluster) problems() (all error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, m := range c.members {
		if m.err != nil {
			all = errors.Join(all, fmt.Errorf("%s: %w", m.address, m.err))
		}
	}
	return all
}

// Count returns how many addresses there are, and how many of them work.
func (c *Cluster) Count() (all, working int) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, m := range c.members {
		if m.works {
			working++
		}
	}
	return len(c.members), working
}
