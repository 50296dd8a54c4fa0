// Package kindwatch notices when the kinds change that blueprints are compiled against.
package kindwatch

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// CustomResourceDefinitions define kinds, on every plane. They are named <resource>.<group>.
var CustomResourceDefinitions = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

const (
	// After a kind has changed, the blueprints that use it are reconciled at once, and then again until settleTime is over. The
	// pauses begin with SettleFirst and grow. API servers may serve the old schema for some time: kcp answers requests for a
	// workspace's OpenAPI with 500 or with old documents for some seconds. This makes nine reconciliations, which are cheap if
	// nothing has changed.
	SettleFirst = 250 * time.Millisecond
	settleTime  = 30 * time.Second
	// deniedPause is how often krop checks whether it may watch kinds. If a provider's manifests are from an earlier release, it
	// may not. Then only the resync notices changes.
	deniedPause = time.Minute
	// failedPause is the pause after that check has failed.
	failedPause = 30 * time.Second
	// pauseJitter spreads the checks of many workspaces, as a part of each pause.
	pauseJitter = 0.2
)

// SourcesOn returns the sources in which the target host is this one.
type SourcesOn func(v1alpha1.HostKey) Sources

// Sources is how kinds are followed. *plane.Set is one.
type Sources interface {
	WatchAll(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, gvr schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error
	Denied(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, rights []plane.Right) ([]plane.Right, error)
}

// Watcher watches the objects that define kinds, such as CustomResourceDefinitions, in the workspaces of providers and on the
// host. Safe for concurrent use.
type Watcher struct {
	sources SourcesOn
	// resources are what is watched, by plane.
	resources map[v1alpha1.Target][]schema.GroupVersionResource

	mutex   sync.Mutex
	follows map[Plane]context.CancelFunc
	recent  map[Group]time.Time // when it last changed; for settleTime
}

// Plane is a provider's workspace, one of its Hosts, or the administrator's host, which has no workspace.
type Plane struct {
	Target    v1alpha1.Target
	Workspace logicalcluster.Name
	Host      string
}

// Serves says whether blueprints of the workspace may use the plane's kinds.
func (p Plane) Serves(workspace logicalcluster.Name) bool {
	return p.Target == v1alpha1.TargetHost && p.Host == "" || p.Workspace == workspace
}

// Group is an API group of a plane; an empty one stands for all of them.
type Group struct {
	Plane
	Name string
}

// New makes one that watches nothing yet. resources are, for each plane, the objects that its kinds come from.
func New(sources SourcesOn, resources map[v1alpha1.Target][]schema.GroupVersionResource) *Watcher {
	return &Watcher{
		sources: sources, resources: resources,
		follows: map[Plane]context.CancelFunc{}, recent: map[Group]time.Time{},
	}
}

// Changed says how long ago one of the kinds has changed. recently is false once all API servers can be expected to serve the new
// schema.
func (k *Watcher) Changed(workspace logicalcluster.Name, kinds engine.UsedKinds) (ago time.Duration, recently bool) {
	return k.LastChange(func(changed Group) bool {
		return changed.Serves(workspace) && kinds.On(changed.Target, changed.Name)
	})
}

// LastChange says how long ago the last change was that concerns the caller.
func (k *Watcher) LastChange(concerns func(Group) bool) (ago time.Duration, recently bool) {
	k.mutex.Lock()
	recent := maps.Clone(k.recent)
	k.mutex.Unlock()
	ago = settleTime
	for changed, at := range recent {
		if since := time.Since(at); since < ago && concerns(changed) {
			ago = since
		}
	}
	return ago, ago < settleTime
}

// Follow begins to watch a plane, until ctx ends or Unfollow is called. Following it again changes nothing.
func (k *Watcher) Follow(ctx context.Context, at Plane, changed func(Group)) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if _, ok := k.follows[at]; ok {
		return
	}
	ctx, k.follows[at] = context.WithCancel(ctx)
	for _, resource := range k.resources[at.Target] {
		go k.watch(ctx, at, resource, changed)
	}
}

// Unfollow ends the watches of a plane.
func (k *Watcher) Unfollow(at Plane) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if stop, ok := k.follows[at]; ok {
		stop()
		delete(k.follows, at)
	}
}

// watch calls changed for every change, and once when all that was there has been listed.
func (k *Watcher) watch(ctx context.Context, at Plane, resource schema.GroupVersionResource, changed func(Group)) {
	if !k.awaitRights(ctx, at, resource) {
		return
	}
	listed := false
	err := k.sourcesOf(at).WatchAll(ctx, at.Target, v1alpha1.ExportKey{Cluster: at.Workspace}, resource, func(event watch.EventType, object metav1.Object) {
		switch {
		case ctx.Err() != nil:
		case event == watch.Bookmark:
			listed = true
			changed(Group{Plane: at}) // something may have changed before
		case listed:
			changed(k.record(at, resource, object.GetName()))
		}
	})
	if err != nil && ctx.Err() == nil {
		klog.FromContext(ctx).Error(err, "kinds can't be watched", "target", at.Target, "cluster", at.Workspace, "resource", resource.String())
	}
}

func (k *Watcher) sourcesOf(at Plane) Sources {
	return k.sources(v1alpha1.ExportKey{Cluster: at.Workspace}.Host(at.Host))
}

// awaitRights waits until krop's user may watch, or ctx ends. A watch that is refused would be tried, and complained
// about, every few seconds.
func (k *Watcher) awaitRights(ctx context.Context, at Plane, resource schema.GroupVersionResource) bool {
	needed := []plane.Right{{GroupResource: resource.GroupResource(), Verbs: plane.ReadVerbs}}
	logged := false
	for {
		denied, err := k.sourcesOf(at).Denied(ctx, at.Target, v1alpha1.ExportKey{Cluster: at.Workspace}, needed)
		pause := deniedPause
		switch {
		case err == nil && len(denied) == 0:
			return true
		case errors.Is(err, plane.ErrNoHost):
			return false
		case err != nil:
			pause = failedPause
		case !logged:
			klog.FromContext(ctx).Info("krop's user may not watch what defines kinds: their changes are noticed at the resync",
				"target", at.Target, "cluster", at.Workspace, "resource", resource.String())
			logged = true
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(wait.Jitter(pause, pauseJitter)):
		}
	}
}

// record remembers a change for as long as it takes to settle.
func (k *Watcher) record(at Plane, resource schema.GroupVersionResource, name string) Group {
	changed := Group{Plane: at}
	if resource == CustomResourceDefinitions {
		_, changed.Name, _ = strings.Cut(name, ".")
	}
	k.mutex.Lock()
	defer k.mutex.Unlock()
	for group, when := range k.recent {
		if time.Since(when) > settleTime {
			delete(k.recent, group)
		}
	}
	k.recent[changed] = time.Now()
	return changed
}
