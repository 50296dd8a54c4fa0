package footprint

import (
	"context"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
)

const (
	// reloadPause keeps an etcd that fails from being read without a break.
	reloadPause = time.Second
	// Events take milliseconds. After catchUpTimeout, a write is judged by what is known.
	catchUpInterval, catchUpTimeout = 5 * time.Millisecond, 2 * time.Second
)

// follow keeps the ledger up to date until ctx ends. It reads etcd, since no watch cache has the objects of an API that is withdrawn
// or still loading.
func (b *Budget) follow(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		revision, err := b.load(ctx)
		if err == nil {
			err = b.watch(ctx, revision)
		}
		if err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "measuring the stored objects again")
		}
	}, reloadPause)
}

// load returns the revision after which to watch. The objects may be newer: then the watch repeats their events.
func (b *Budget) load(ctx context.Context) (int64, error) {
	revision, err := b.currentRevision(ctx)
	if err != nil {
		return 0, err
	}
	entries := map[objectKey]entry{}
	err = b.config.Backend.Each(ctx, func(path string, plain []byte) {
		if object, is := parseCached(path); is {
			entries[objectKey{object.Cluster, path}] = entry{bytes: estimate(plain)}
		}
	})
	if err != nil {
		return 0, err
	}
	b.ledger.replace(entries, revision)
	b.loaded.Store(true)
	return revision, nil
}

func (b *Budget) watch(ctx context.Context, revision int64) error {
	ctx, cancel := context.WithCancel(onOwnStream(ctx))
	defer cancel()
	prefix := b.config.Backend.Prefix() + "/"
	for answer := range b.config.Backend.Client().Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(revision+1)) {
		if err := answer.Err(); err != nil {
			return fmt.Errorf("watching etcd: %w", err)
		}
		for _, event := range answer.Events {
			path := strings.TrimPrefix(string(event.Kv.Key), prefix)
			if object, is := parseCached(path); is {
				b.ledger.observe(objectKey{object.Cluster, path}, b.sizeAfter(ctx, object, event), event.Kv.ModRevision)
			} else {
				b.ledger.advance(event.Kv.ModRevision)
			}
		}
		if answer.IsProgressNotify() {
			b.ledger.advance(answer.Header.Revision)
		}
	}
	return nil
}

func (b *Budget) sizeAfter(ctx context.Context, object etcd.ObjectKey, event *clientv3.Event) int64 {
	if event.Type == clientv3.EventTypeDelete {
		return 0
	}
	transformer := b.config.Encryption.TransformerForResource(object.Resource)
	plain, _, err := transformer.TransformFromStorage(ctx, event.Kv.Value, value.DefaultContext(event.Kv.Key))
	if err != nil { // its watch cache reports that, and one object must not end the count of all others
		return objectBytes + int64(len(event.Kv.Value))
	}
	return estimate(plain)
}

// parseCached accepts the keys of API objects, but not those of etcd.Blobs, which krop doesn't keep in memory.
func parseCached(path string) (etcd.ObjectKey, bool) {
	object, is := etcd.ParseKey(path)
	isBlob := object.Resource.Group == v1alpha1.GroupVersion.Group && object.Cluster == object.ExportCluster && object.Namespace != ""
	return object, is && !isBlob
}

// catchUp waits briefly until the ledger knows all that any replica has stored or deleted so far.
func (b *Budget) catchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	revision, err := b.currentRevision(ctx)
	for err == nil && !b.ledger.hasReached(revision) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(catchUpInterval):
		}
		if !b.ledger.hasReached(revision) { // the last write may have been outside the prefix
			err = b.config.Backend.Client().RequestProgress(onOwnStream(ctx))
		}
	}
}

func (b *Budget) currentRevision(ctx context.Context) (int64, error) {
	answer, err := b.config.Backend.Client().KV.Get(ctx, b.config.Backend.Prefix()+"/", clientv3.WithCountOnly())
	if err != nil {
		return 0, fmt.Errorf("reading the revision of etcd: %w", err)
	}
	return answer.Header.Revision, nil
}

// onOwnStream separates the watch from others of the client. etcd reports progress only for a whole stream.
func onOwnStream(ctx context.Context) context.Context {
	// A member without a leader would keep the watch open, and send nothing.
	return clientv3.WithRequireLeader(metadata.NewOutgoingContext(ctx, metadata.Pairs("krop-cache", "footprint")))
}
