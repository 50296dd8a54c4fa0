package etcd

import (
	"context"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// calls reads and writes the embedded server without gRPC, which would take longer than the server itself.
type calls struct {
	server pb.KVServer

	mutex   sync.RWMutex // held for reading by each call
	stopped bool
}

var _ pb.KVClient = &calls{}

// stop waits for the calls that have begun. All others fail, since the database is about to be closed.
func (c *calls) stop() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.stopped = true
}

func call[Q, A any](ctx context.Context, c *calls, method func(context.Context, Q) (A, error), request Q) (answer A, err error) {
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	if c.stopped {
		return answer, rpctypes.ErrGRPCStopped
	}
	answer, err = method(ctx, request)
	if err != nil && ctx.Err() != nil {
		err = ctx.Err() // the server has other words for it
	}
	return answer, err
}

// Range implements pb.KVClient.
func (c *calls) Range(ctx context.Context, request *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	return call(ctx, c, c.server.Range, request)
}

// Put implements pb.KVClient.
func (c *calls) Put(ctx context.Context, request *pb.PutRequest, _ ...grpc.CallOption) (*pb.PutResponse, error) {
	return call(ctx, c, c.server.Put, request)
}

// DeleteRange implements pb.KVClient.
func (c *calls) DeleteRange(ctx context.Context, request *pb.DeleteRangeRequest, _ ...grpc.CallOption) (*pb.DeleteRangeResponse, error) {
	return call(ctx, c, c.server.DeleteRange, request)
}

// Txn implements pb.KVClient.
func (c *calls) Txn(ctx context.Context, request *pb.TxnRequest, _ ...grpc.CallOption) (*pb.TxnResponse, error) {
	return call(ctx, c, c.server.Txn, request)
}

// Compact implements pb.KVClient.
func (c *calls) Compact(ctx context.Context, request *pb.CompactionRequest, _ ...grpc.CallOption) (*pb.CompactionResponse, error) {
	return call(ctx, c, c.server.Compact, request)
}
