package plane

import (
	"context"
	"path"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// sharedWatches are watches of the children of all blueprints on a plane, one for each resource. Safe for concurrent use.
type sharedWatches struct {
	mutex   sync.Mutex
	running map[sharedResource]*sharedWatch
}

func newSharedWatches() *sharedWatches {
	return &sharedWatches{running: map[sharedResource]*sharedWatch{}}
}

// sharedResource is a resource of a provider's workspace or of a host.
type sharedResource struct {
	target    v1alpha1.Target
	workspace logicalcluster.Name
	namespace string // empty for all
	gvr       schema.GroupVersionResource
}

type sharedWatch struct {
	store *objectStore
	users int
	stop  context.CancelFunc
}

// String names the watch in logs.
func (r sharedResource) String() string {
	return string(r.target) + " " + r.gvr.String() + " " + path.Join(r.workspace.String(), r.namespace)
}

// join gives the subscriber the events of a resource until ctx ends. The first one starts the watch of the source, and the last one
// stops it.
func (w *sharedWatches) join(ctx context.Context, of sharedResource, source *cache.ListWatch, to *subscriber) {
	w.mutex.Lock()
	shared, ok := w.running[of]
	if !ok {
		running, stop := context.WithCancel(context.WithoutCancel(ctx))
		shared = &sharedWatch{store: newObjectStore(), stop: stop}
		w.running[of] = shared
		go Reflect(running, of.String(), source, shared.store)
	}
	shared.users++
	w.mutex.Unlock()

	shared.store.subscribe(to)
	<-ctx.Done()
	shared.store.unsubscribe(to)

	w.mutex.Lock()
	defer w.mutex.Unlock()
	if shared.users--; shared.users == 0 {
		shared.stop()
		delete(w.running, of)
	}
}
