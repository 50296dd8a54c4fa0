package podlog

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
	"go.opendefense.cloud/krop/pkg/workload/session"
)

const (
	// maxFollowed containers have one connection to a host each. Over HTTP/2, a client that does not read would make krop buffer
	// megabytes for each, and could stall the host's other calls.
	maxFollowed = 512
	// maxFollowedPerConsumer is enough for two requests with the most containers.
	maxFollowedPerConsumer = 40
	// maxLineBytes fits into one message, even if each byte has to be spelled out.
	maxLineBytes = 16 << 10
)

// following is a request that follows logs.
type following struct {
	*tail
	finder  exposed.Finder
	logs    []*followedLog
	release func()
	// isClosed says that krop itself has ended the logs.
	isClosed atomic.Bool
}

type followedLog struct {
	container
	conn     *channel.Conn
	hasEnded atomic.Bool
}

// Follow connects to the logs that Tail would read. It fails only if it can reach none. Containers that start later are not followed.
func (r *Reader) Follow(ctx context.Context, key v1alpha1.InstanceKey, options wire.LogOptions) (session.Stream, error) {
	ctx, end, err := r.begin(ctx, key)
	if err != nil {
		return nil, err
	}
	defer end()
	t, err := r.find(ctx, key, options)
	if err != nil {
		return nil, err
	}
	release, err := r.followed.AcquireWeight(ctx, key.Cluster.String(), len(t.containers))
	if err != nil {
		return nil, apierrors.NewTooManyRequests("too many logs are being followed: end some, or choose fewer with --resource or --container", 0)
	}
	f := &following{tail: t, finder: r.finder, release: release}
	if err := f.dialAll(ctx, r.streams); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (f *following) dialAll(ctx context.Context, streams plane.PodStreams) error {
	var warnings []string
	var failure error
	for _, from := range f.containers {
		conn, err := f.dial(ctx, streams, from)
		if err != nil {
			failure = f.found.HostError(err)
			warnings = append(warnings, fmt.Sprintf("%s: %v", from, failure))
			continue
		}
		f.logs = append(f.logs, &followedLog{container: from, conn: conn})
	}
	if len(f.logs) == 0 {
		return failure
	}
	for _, text := range warnings {
		warning.AddWarning(ctx, "", text)
	}
	return nil
}

func (f *following) dial(ctx context.Context, streams plane.PodStreams, from container) (*channel.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, containerTimeout)
	defer cancel()
	return from.pod.Dial(ctx, streams, wire.LogSubresource, f.queryFor(from), channel.LogProtocol)
}

// Relay implements session.Stream. It returns when all containers have ended.
func (f *following) Relay(client *channel.Conn) error {
	var copying sync.WaitGroup
	var broken atomic.Bool
	for _, log := range f.logs {
		copying.Go(func() {
			defer log.hasEnded.Store(true)
			err := copyLines(client, log.conn.Plain(), f.prefixOf(log.container))
			if err != nil && !f.isClosed.Load() {
				broken.Store(true)
				_ = client.Send(channel.Stderr, fmt.Appendf(nil, "%s: the log is no longer followed\n", log.container)) // the client may have left
			}
		})
	}
	copying.Wait()
	if broken.Load() {
		return session.ErrHostLost
	}
	return nil
}

// copyLines sends each line as one message, so that the lines of several containers do not mix. It splits a line that is too long.
func copyLines(client *channel.Conn, log io.Reader, prefix string) error {
	lines := bufio.NewReaderSize(log, maxLineBytes)
	for {
		line, err := lines.ReadSlice('\n')
		if len(line) > 0 {
			text := strings.TrimSuffix(quote.Printable(string(line), '\n', '\t'), "\n")
			if err := client.Send(channel.Stdout, []byte(prefix+text+"\n")); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

// Input implements session.Stream. Logs have none.
func (*following) Input(channel.ID, []byte) {}

// Check implements session.Stream. A Job that has ended may be replaced while other logs go on.
func (f *following) Check(ctx context.Context) error {
	var children []exposed.Child
	for _, log := range f.logs {
		if !log.hasEnded.Load() {
			children = append(children, log.pod.Child)
		}
	}
	return f.finder.Confirm(ctx, f.found.Query, children...)
}

// Close implements session.Stream.
func (f *following) Close() {
	f.isClosed.Store(true)
	for _, log := range f.logs {
		log.conn.Abort()
	}
	f.release()
}
