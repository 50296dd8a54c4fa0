// Package follow tells a reader in this process of all that any replica writes below one prefix of etcd.
package follow

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"
)

const (
	// restartPause keeps an etcd that fails from being read without a break.
	restartPause = time.Second
	// Events take milliseconds. After catchUpTimeout, the reader goes by what it knows.
	catchUpInterval, catchUpTimeout = 2 * time.Millisecond, 2 * time.Second
)

// Reader gets its calls one at a time.
type Reader struct {
	// Load comes before each watch, which begins after the revision. If it reads newer values, the watch repeats their events.
	Load func(ctx context.Context, revision int64) error
	// Observe gets the key without the prefix.
	Observe func(ctx context.Context, name string, event *clientv3.Event)
}

// Follower follows one prefix. Safe for concurrent use.
type Follower struct {
	client *clientv3.Client
	prefix string
	// reached is the revision up to which the reader knows all writes.
	reached atomic.Int64
}

// New takes a prefix without its last slash.
func New(client *clientv3.Client, prefix string) *Follower {
	return &Follower{client: client, prefix: prefix + "/"}
}

// Run follows until ctx ends. After a failure it begins again, at the revision that etcd has then.
func (f *Follower) Run(ctx context.Context, reader Reader) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := f.follow(ctx, reader); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "following etcd again", "prefix", f.prefix)
		}
	}, restartPause)
}

func (f *Follower) follow(ctx context.Context, reader Reader) error {
	revision, err := f.currentRevision(ctx)
	if err == nil {
		err = reader.Load(ctx, revision)
	}
	if err != nil {
		return err
	}
	f.reached.Store(revision)
	ctx, cancel := context.WithCancel(f.onOwnStream(ctx))
	defer cancel()
	for answer := range f.client.Watch(ctx, f.prefix, clientv3.WithPrefix(), clientv3.WithRev(revision+1)) {
		if err := answer.Err(); err != nil {
			return fmt.Errorf("watching etcd: %w", err)
		}
		for _, event := range answer.Events {
			reader.Observe(ctx, strings.TrimPrefix(string(event.Kv.Key), f.prefix), event)
			revision = event.Kv.ModRevision
		}
		if answer.IsProgressNotify() {
			revision = max(revision, answer.Header.Revision)
		}
		f.reached.Store(revision)
	}
	return nil
}

// CatchUp waits briefly until the reader knows all that was written so far.
func (f *Follower) CatchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	revision, err := f.currentRevision(ctx)
	for err == nil && f.reached.Load() < revision {
		err = f.client.RequestProgress(f.onOwnStream(ctx)) // the last write may have been outside the prefix
		select {
		case <-ctx.Done():
			return
		case <-time.After(catchUpInterval):
		}
	}
}

func (f *Follower) currentRevision(ctx context.Context) (int64, error) {
	answer, err := f.client.Get(ctx, f.prefix, clientv3.WithCountOnly())
	if err != nil {
		return 0, fmt.Errorf("reading the revision of etcd: %w", err)
	}
	return answer.Header.Revision, nil
}

// onOwnStream separates the watch from others of the client. etcd reports progress only for a whole stream.
func (f *Follower) onOwnStream(ctx context.Context) context.Context {
	// A member without a leader would keep the watch open, and send nothing.
	return clientv3.WithRequireLeader(metadata.NewOutgoingContext(ctx, metadata.Pairs("krop-cache", f.prefix)))
}
