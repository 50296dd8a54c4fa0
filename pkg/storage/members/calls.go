package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// repeatPause is between two attempts of a call.
	repeatPause = 25 * time.Millisecond

	snapshotMethod = "/etcdserverpb.Maintenance/Snapshot"
	watchMethod    = "/etcdserverpb.Watch/Watch"
)

// errRepeat is the result of an attempt that has had no effect.
var errRepeat = errors.New("another attempt may pass")

// attempt calls try with one link after the other, for as long as it returns errRepeat. During an outage, a call either waits or fails
// at once.
func (c *Cluster) attempt(ctx context.Context, waits bool, try func(*link) error) error {
	for {
		if through := c.next(); through != nil {
			if err := try(through); !errors.Is(err, errRepeat) {
				return err
			}
		} else if !waits {
			return c.unreachable()
		}
		_ = concurrent.Sleep(ctx, repeatPause) // the checks below see the end
		var err error
		if waits {
			err = c.Await(ctx)
		}
		if errors.Is(err, ErrUnreachable) {
			return err
		}
		if ended := errors.Join(ctx.Err(), c.client.Ctx().Err()); ended != nil {
			return status.FromContextError(ended).Err()
		}
	}
}

// unreachable says so, and why if that is a loss.
func (c *Cluster) unreachable() error {
	if loss := context.Cause(c.witness.lost); loss != nil {
		return fmt.Errorf("%w: %w, or an address leads to another etcd", ErrUnreachable, loss)
	}
	return ErrUnreachable
}

// call is a grpc.UnaryClientInterceptor. During an outage, the calls of API requests fail at once. Those of controllers wait, so
// that they neither fail nor log again and again.
func (c *Cluster) call(ctx context.Context, method string, question, answer any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if conn != c.client.ActiveConnection() { // it is meant for one member
		return invoke(ctx, method, question, answer, conn, options...)
	}
	_, isOfRequest := request.RequestInfoFrom(ctx)
	read, isRead := question.(*pb.RangeRequest)
	ctx = clientv3.WithRequireLeader(ctx) // a refusal can be repeated, and a write that waits for a leader can't
	return c.attempt(ctx, !isOfRequest, func(through *link) error {
		var sentTo peer.Peer
		sent, known := time.Now(), c.witness.known()
		err := invoke(ctx, method, question, answer, through.conn, append(options, grpc.WaitForReady(false), grpc.Peer(&sentTo))...)
		switch {
		case err == nil && isRead && !read.Serializable:
			if c.witness.checkRevision(known, answer.(*pb.RangeResponse)) != nil {
				return c.unreachable()
			}
			c.noteAnswer(sent)
			return nil
		case err == nil:
			if headed, is := answer.(interface{ GetHeader() *pb.ResponseHeader }); is {
				c.witness.learn(headed.GetHeader().GetRevision())
			}
			return nil
		case !isOfConnection(ctx, err):
			return err
		case isRead, sentTo.Addr == nil, errors.Is(rpctypes.Error(err), rpctypes.ErrNoLeader):
			return errRepeat
		default:
			return ErrUnconfirmed
		}
	})
}

// isOfConnection says whether a call has failed because of the member or the way there. Closing a link cancels its calls.
func isOfConnection(ctx context.Context, err error) bool {
	return ctx.Err() == nil && slices.Contains([]codes.Code{codes.Unavailable, codes.Canceled, codes.DeadlineExceeded}, status.Code(err))
}

// stream is a grpc.StreamClientInterceptor. Watches and the renewals of leases wait for the end of an outage, and etcd's client
// resumes them. A snapshot fails instead, since it holds the lock for backups.
func (c *Cluster) stream(ctx context.Context, kind *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (opened grpc.ClientStream, err error) {
	if conn != c.client.ActiveConnection() {
		return open(ctx, kind, conn, method, options...)
	}
	isSnapshot := method == snapshotMethod
	err = c.attempt(ctx, !isSnapshot, func(through *link) (err error) {
		// A member sends what it has, however old that is.
		if isSnapshot && c.probe(ctx, through) != nil {
			return errRepeat
		}
		if method == watchMethod && c.probeHistory(ctx, through) != nil {
			return errRepeat
		}
		if opened, err = open(ctx, kind, through.conn, method, append(options, grpc.WaitForReady(false))...); isOfConnection(ctx, err) {
			return errRepeat
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return linkedStream{ClientStream: opened, caller: ctx, witness: c.witness}, nil
}

// linkedStream ends with Unavailable if its link is closed. After Canceled, etcd's client would not resume it.
type linkedStream struct {
	grpc.ClientStream
	caller  context.Context
	witness *witness
}

// RecvMsg implements grpc.ClientStream.
func (s linkedStream) RecvMsg(message any) error {
	err := s.ClientStream.RecvMsg(message)
	if answer, is := message.(*pb.WatchResponse); is && err == nil {
		s.witness.learnEvents(answer.Events)
	}
	if status.Code(err) == codes.Canceled && s.caller.Err() == nil {
		return status.Error(codes.Unavailable, "the member of etcd has stopped working")
	}
	return err
}
