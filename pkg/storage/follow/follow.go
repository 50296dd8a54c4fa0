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
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/feature"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// restartPause keeps an etcd that fails from being read without a break.
	restartPause = time.Second
	// catchUpTimeout is how long a caller waits for the watch, which usually needs a millisecond.
	catchUpTimeout = 2 * time.Second
	// progressPause is how often a waiting caller asks for the watch's progress. etcd drops the request while the watch is behind.
	progressPause = 20 * time.Millisecond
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
	// stream names its watch, which no other may share: etcd reports progress only for a whole stream.
	stream string

	isFollowing atomic.Bool
	// observed is the revision of the last load or event, and reported that of etcd's last report of progress.
	observed, reported atomic.Int64
	changed            concurrent.Signal
}

// streams counts the followers of the process.
var streams atomic.Int64

// New takes a prefix without its last slash.
func New(client *clientv3.Client, prefix string) *Follower {
	return &Follower{client: client, prefix: prefix + "/", stream: fmt.Sprint("follower-", streams.Add(1))}
}

// IsFollowing says that the reader is loaded, and gets events.
func (f *Follower) IsFollowing() bool { return f.isFollowing.Load() }

// Run follows until ctx ends. After a failure it begins again, at the revision that etcd has then.
func (f *Follower) Run(ctx context.Context, reader Reader) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := f.follow(ctx, reader); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "following etcd again", "prefix", f.prefix)
		}
	}, restartPause)
}

func (f *Follower) follow(ctx context.Context, reader Reader) error {
	loaded, err := f.Revision(ctx)
	if err == nil {
		err = reader.Load(ctx, loaded)
	}
	if err != nil {
		return err
	}
	f.isFollowing.Store(true)
	defer f.isFollowing.Store(false)
	f.observed.Store(loaded)
	f.changed.Broadcast()
	ctx, cancel := context.WithCancel(f.onOwnStream(ctx))
	defer cancel()
	// The watch repeats the revision that was loaded: etcd reports no progress of one that begins in the future.
	for answer := range f.client.Watch(ctx, f.prefix, clientv3.WithPrefix(), clientv3.WithRev(loaded)) {
		if err := answer.Err(); err != nil {
			return fmt.Errorf("watching etcd: %w", err)
		}
		observed := f.observed.Load()
		for _, event := range answer.Events { // all events of one revision are in one answer
			if event.Kv.ModRevision > loaded {
				reader.Observe(ctx, strings.TrimPrefix(string(event.Kv.Key), f.prefix), event)
				observed = event.Kv.ModRevision
			}
		}
		f.observed.Store(observed)
		if answer.IsProgressNotify() {
			f.reported.Store(answer.Header.Revision)
		}
		f.changed.Broadcast()
	}
	return nil
}

// CatchUp waits briefly until the reader knows all that was written so far. After that, the reader goes by what it knows.
func (f *Follower) CatchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if revision, err := f.Revision(ctx); err == nil {
		f.Await(ctx, revision)
	}
}

// Await waits briefly until the reader knows all writes up to a revision, and says whether that is proven. Old releases of etcd may
// report progress before its events, so that their reports only end the wait.
func (f *Follower) Await(ctx context.Context, revision int64) (isProven bool) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for {
		changed := f.changed.Changed()
		if f.observed.Load() >= revision {
			return true
		}
		if f.reported.Load() >= revision {
			return feature.DefaultFeatureSupportChecker.Supports(storage.RequestWatchProgress)
		}
		_ = f.client.RequestProgress(f.onOwnStream(ctx)) // the last write may have been outside the prefix
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		case <-time.After(progressPause):
		}
	}
}

// Revision reads etcd's current one.
func (f *Follower) Revision(ctx context.Context) (int64, error) {
	answer, err := f.client.Get(ctx, f.prefix, clientv3.WithCountOnly())
	if err != nil {
		return 0, fmt.Errorf("reading the revision of etcd: %w", err)
	}
	return answer.Header.Revision, nil
}

// onOwnStream separates the watch from others of the client, which has one stream for each set of metadata.
func (f *Follower) onOwnStream(ctx context.Context) context.Context {
	// A member without a leader would keep the watch open, and send nothing.
	return clientv3.WithRequireLeader(metadata.NewOutgoingContext(ctx, metadata.Pairs("krop-cache", f.stream)))
}
