package functionclient

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync/atomic"

	"google.golang.org/grpc/stats"

	"go.opendefense.cloud/krop/pkg/engine"
)

// ForProvider is the text of an error, with the Detail of the Problem that it wraps. Consumers must not see it.
func ForProvider(err error) string {
	if problem, is := errors.AsType[*Problem](err); is && problem.Detail != "" {
		return err.Error() + ": " + problem.Detail
	}
	return err.Error()
}

// report tells the provider what the error of an instance leaves out.
func (c *Connection) report(call *engine.Call, step engine.Step, err error) {
	if of := call.Instance; of != nil && c.endpoint.Report != nil && ProblemOf(err).Detail != "" {
		c.endpoint.Report(fmt.Sprintf("step %q for %s %s in %s: %s", step.Name, of.GetKind(), path.Join(of.GetNamespace(), of.GetName()), call.Consumer, ForProvider(err)))
	}
}

// answeredError is a status that the function has sent. Those that gRPC makes itself have the same codes, and describe krop's network.
type answeredError struct{ error }

func (e answeredError) Unwrap() error { return e.error }

// invoke marks an error that the function has sent as an answeredError.
func (c *Connection) invoke(ctx context.Context, method string, request, answer *[]byte) error {
	var hasTrailer atomic.Bool
	err := c.client.Invoke(context.WithValue(ctx, trailers{}, &hasTrailer), method, request, answer)
	if err != nil && hasTrailer.Load() {
		return answeredError{err}
	}
	return err
}

// trailers notes that the status of a call has arrived. It is also the key of that note in the call's context.
type trailers struct{}

func (trailers) HandleRPC(ctx context.Context, event stats.RPCStats) {
	if _, is := event.(*stats.InTrailer); is {
		if note, has := ctx.Value(trailers{}).(*atomic.Bool); has {
			note.Store(true)
		}
	}
}

func (trailers) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (trailers) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (trailers) HandleConn(context.Context, stats.ConnStats)                       {}
