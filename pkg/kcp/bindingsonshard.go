package kcp

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/plane"
)

// shardBindings are the bindings to one export on one shard.
type shardBindings struct {
	of    *trackedExport
	shard Shard
	ctx   context.Context
	stop  context.CancelFunc
	// wakeUp has an element if somebody has asked for a list since the last one began.
	wakeUp chan struct{}
	// idle says that the shard has no binding. It then has no watch and no goroutine, and is listed again by wake.
	idle atomic.Bool
	// listing says that bindings come from a list, so that changes before it may have been missed.
	listing atomic.Bool

	// The lock of the store guards the rest.
	clusters map[logicalcluster.Name]map[string]*ConsumerBinding
	listed   bool               // all bindings are known
	inUse    bool               // from the first binding that is bound until the last one is gone
	running  bool               // followBindings
	endWatch context.CancelFunc // ends the present attempt of followBindings
	resting  *time.Timer        // calls rest
	// deniedSince is when the first of the lists was denied that have all been since. denies says that this has lasted.
	deniedSince time.Time
	denies      bool
}

var _ plane.Observer[*unstructured.Unstructured] = &shardBindings{}

func newShardBindings(of *trackedExport, shard Shard, idle bool) *shardBindings {
	s := &shardBindings{of: of, shard: shard, wakeUp: make(chan struct{}, 1), clusters: map[logicalcluster.Name]map[string]*ConsumerBinding{}}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.idle.Store(idle)
	return s
}

// wake lists the bindings soon, unless they are being watched. The caller holds the lock of the store.
func (s *shardBindings) wake() {
	if !s.running {
		s.running = true
		go func() { s.followBindings(s.ctx, s.source()) }()
		return
	}
	select {
	case s.wakeUp <- struct{}{}:
	default:
	}
}

// mayRest says whether followBindings can end without missing a call of wake.
func (s *shardBindings) mayRest() bool {
	s.of.bindings.mu.Lock()
	defer s.of.bindings.mu.Unlock()
	s.running = len(s.wakeUp) > 0
	return !s.running
}

// restDelay is how long a shard is watched after its last unbinding. By then kcp has dropped it from the export's endpoint slice, so
// that the next binding is a hint again.
const restDelay = slicePatience

// restSoon ends the watch, unless the shard gets a binding. The caller holds the lock of the store.
func (s *shardBindings) restSoon() {
	if s.resting == nil {
		s.resting = time.AfterFunc(restDelay, s.rest)
	}
	s.resting.Reset(restDelay)
}

// rest makes a shard without bindings idle. followBindings lists it once more before it ends.
func (s *shardBindings) rest() {
	s.change(func() *Event {
		if len(s.clusters) == 0 && s.of.mayIdle() && !s.idle.Swap(true) && s.endWatch != nil {
			s.endWatch()
		}
		return nil
	})
}

// listAndWatch is one attempt, which rest can end.
func (s *shardBindings) listAndWatch(ctx context.Context, reflector *cache.Reflector) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.of.bindings.mu.Lock()
	s.endWatch = cancel
	s.of.bindings.mu.Unlock()
	return reflector.ListAndWatchWithContext(ctx)
}

// errIdle ends a reflector after its list.
var errIdle = errors.New("no binding to watch")

func (s *shardBindings) source() *cache.ListWatch {
	client := s.of.bindings.client
	bindings := client.bindings(s.shard, s.of.export)
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			if err := client.shards.checkUp(s.shard.Name); err != nil {
				return nil, err
			}
			if s.idle.Load() {
				options.ResourceVersion = "" // no watch would correct an old list
			}
			return bindings.ListWithContext(ctx, options)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			if s.idle.Load() {
				return nil, errIdle
			}
			return bindings.WatchWithContext(ctx, options)
		},
	}
}

// followBindings watches the bindings until ctx ends, or until it finds that the shard is idle. Unlike a reflector's own loop,
// it lets requests shorten its backoff, and doesn't complain while kcp has yet to serve a new export.
func (s *shardBindings) followBindings(ctx context.Context, source *cache.ListWatch) {
	reflector := plane.NewReflector("bindings of "+s.of.export.String(), source, s)
	delay, logged := plane.WatchBackoff().DelayFunc(), false
	for ; ctx.Err() == nil; s.backOff(ctx, delay()) {
		s.listing.Store(true)
		began := time.Now()
		err := s.listAndWatch(ctx, reflector)
		s.noteDenial(err)
		if errors.Is(err, errIdle) && s.mayRest() {
			return
		}
		if !s.listing.Load() && time.Since(began) > steadyWatch {
			delay, logged = plane.WatchBackoff().DelayFunc(), false
		}
		isExpected := err == nil || errors.Is(err, errIdle) || errors.Is(err, ErrShardDown) || isUnknownResource(err)
		if !isExpected && ctx.Err() == nil && !logged {
			klog.FromContext(ctx).Info("bindings can't be listed; trying again", "export", s.of.export.String(), "shard", s.shard.Name, "err", err)
			logged = true
		}
	}
}

// steadyWatch is how long a watch has to last for its backoff to start over.
const steadyWatch = time.Second

// change drops what comes after the shard has left the list.
func (s *shardBindings) change(do func() *Event) {
	s.of.change(func() *Event {
		if s.ctx.Err() != nil {
			return nil
		}
		return do()
	})
}

// Put implements plane.Observer.
func (s *shardBindings) Put(object *unstructured.Unstructured) {
	from, err := decodeBinding(object)
	if err != nil {
		klog.FromContext(s.ctx).Error(err, "a binding can't be read", "export", s.of.export.String())
		return
	}
	s.change(func() *Event {
		cluster := logicalcluster.From(from)
		before := s.clusters[cluster][from.Name]
		if before != nil && before.resourceVersion == from.ResourceVersion {
			return nil
		}
		after := s.of.bindings.client.lastSeen().bindingOf(from, before)
		after.Shard, s.inUse = s.shard.Name, s.inUse || after.Bound
		s.idle.Store(false)
		if s.clusters[cluster] == nil {
			s.clusters[cluster] = map[string]*ConsumerBinding{}
			s.of.offer(cluster, s)
		}
		s.clusters[cluster][from.Name] = after
		switch {
		case before != nil && before.same(after):
			return nil
		case after.orphaning, after.deleting && before != nil && !before.deleting && !s.listing.Load(): // kcp soon removes the finalizer orphan
			return &Event{Type: BindingChanged, Cluster: cluster, Deleting: after.UID, Orphaning: after.orphaning}
		case after.Bound && (before == nil || !before.Bound):
			return &Event{Type: BindingAdded, Cluster: cluster}
		default:
			return &Event{Type: BindingChanged, Cluster: cluster}
		}
	})
}

// Remove implements plane.Observer.
func (s *shardBindings) Remove(id plane.ObjectID, _ *unstructured.Unstructured) {
	s.change(func() *Event {
		cluster := logicalcluster.Name(id.Cluster)
		last := s.clusters[cluster][id.Name]
		delete(s.clusters[cluster], id.Name)
		if last != nil && len(s.clusters[cluster]) == 0 {
			delete(s.clusters, cluster)
			s.inUse = s.inUse && len(s.clusters) > 0
			s.of.left(cluster, s, last.deleting || s.of.isTrial(last))
			if len(s.clusters) == 0 {
				s.restSoon()
			}
		}
		return &Event{Type: BindingRemoved, Cluster: cluster}
	})
}

// IDs implements plane.Observer.
func (s *shardBindings) IDs() []plane.ObjectID {
	s.of.bindings.mu.RLock()
	defer s.of.bindings.mu.RUnlock()
	var ids []plane.ObjectID
	for cluster, bindings := range s.clusters {
		for name := range bindings {
			ids = append(ids, plane.ObjectID{Cluster: cluster.String(), Name: name})
		}
	}
	return ids
}

// Listed implements plane.Observer.
func (s *shardBindings) Listed() {
	s.listing.Store(false)
	s.noteDenial(nil)
	s.change(func() *Event {
		if s.listed {
			return nil
		}
		s.listed = true
		s.of.offerAll()
		return &Event{Type: BindingsListed}
	})
}
