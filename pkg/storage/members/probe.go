package members

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"k8s.io/apimachinery/pkg/util/wait"
)

// A member that has stopped working gets no calls after probePeriod plus probeTimeout. A read takes milliseconds.
const probePeriod, probeTimeout = time.Second, 2 * time.Second

// link is one connection to an address.
type link struct {
	conn *grpc.ClientConn
	// isUsed says that calls may wait for it. The cluster's mutex guards it.
	isUsed bool
}

// dial doesn't wait for the connection.
func (c *Cluster) dial(address string) (*link, error) {
	conn, err := c.client.Dial(address)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", address, err)
	}
	return &link{conn: conn}, nil
}

func (l *link) close() { _ = l.conn.Close() }

func (c *Cluster) follow(ctx context.Context, m *member) {
	wait.NonSlidingUntilWithContext(ctx, func(ctx context.Context) { c.check(ctx, m) }, probePeriod)
}

// check probes a member. After a failure it also tries a new connection: the old one may be dead, or wait for gRPC's backoff, and a
// balancer may give the new one to another member.
func (c *Cluster) check(ctx context.Context, m *member) {
	sent := time.Now()
	var spare *link
	var trying wait.Group
	if m.failures > 0 {
		trying.Start(func() { spare = c.tryNewLink(ctx, m.address) })
	}
	err := c.probe(ctx, m.link)
	if err == nil {
		c.noteWorking(m)
		c.noteAnswer(sent)
	}
	trying.Wait()
	switch {
	case spare != nil && err != nil:
		c.replace(m, spare)
		c.noteWorking(m)
		c.noteAnswer(sent)
	case spare != nil:
		spare.close()
	case err != nil && ctx.Err() == nil && c.noteFailure(m, sent, err):
		if unused, err := c.dial(m.address); err == nil { // it has accepted this address before
			c.replace(m, unused)
		}
	}
}

// tryNewLink returns nil unless the new link works.
func (c *Cluster) tryNewLink(ctx context.Context, address string) *link {
	made, err := c.dial(address)
	if err != nil {
		return nil
	}
	if c.probe(ctx, made) != nil {
		made.close()
		return nil
	}
	return made
}

// probe proves that the link's member has all writes that were acknowledged before.
func (c *Cluster) probe(ctx context.Context, through *link) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for {
		known := c.witness.known()
		answer, err := pb.NewKVClient(through.conn).Range(ctx, &pb.RangeRequest{Key: []byte(c.witness.idKey)})
		switch err = rpctypes.Error(err); {
		case err == nil:
			return c.witness.checkID(known, answer)
		case errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, rpctypes.ErrUserEmpty):
			return nil // etcd asks the quorum first, and the calls will say what is missing
		case !errors.Is(err, rpctypes.ErrLeaderChanged):
			return err
		}
	}
}

// probeHistory precedes a watch. Others may have written to an older etcd until it has passed the revisions that this process knows.
// A watch would resume there, and its cache would keep what is lost. After a compaction nothing can be compared, but then the watch
// fails, and the cache is filled again.
func (c *Cluster) probeHistory(caller context.Context, through *link) error {
	ctx, cancel := context.WithTimeout(caller, probeTimeout)
	defer cancel()
	for _, known := range c.witness.latestChanges() {
		answer, err := pb.NewKVClient(through.conn).Range(ctx, &pb.RangeRequest{Key: known.key, Revision: known.revision, KeysOnly: true})
		if err == nil {
			err = c.witness.checkChange(known, answer)
		} else if !isOfConnection(caller, err) && !errors.Is(rpctypes.Error(err), rpctypes.ErrFutureRev) {
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}
