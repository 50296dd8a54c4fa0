// Package usages marks the instances that a Usage without a user protects. A marked instance is treated like one with the annotation for
// deletion protection: it outlives its binding, and the binding doesn't own its children. Requests for a deletion read the Usages
// themselves, in pkg/deletion/protection.
package usages

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/fairqueue"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// workers is how many workspaces are looked at at once. Each takes one list of Usages.
	workers = 4
	// workTimeout keeps a workspace that hangs from holding a worker.
	workTimeout = 30 * time.Second
	// lockPatience is how long a worker waits for an instance that is being written.
	lockPatience = time.Second
	// What has failed is tried again after retryFirst, and twice as long each time up to retryMost.
	retryFirst = 100 * time.Millisecond
	retryMost  = time.Minute
	// watchRetry is how soon the watch begins once the export of Usages is known. Until then, a try makes no request.
	watchRetry = time.Second
)

var (
	errUnbound   = errors.New("the instance keeps its mark until its API is bound")
	errNotLoaded = errors.New("the instance's blueprint is not loaded")
)

// Marker keeps v1alpha1.AnnotationProtectedByUsage up to date. Each replica runs one for all consumers. Safe for concurrent use.
type Marker struct {
	catalog  *registry.Catalog
	sources  plane.Sources
	bindings *kcp.Bindings
	queue    *fairqueue.Workqueue[logicalcluster.Name]

	mutex sync.Mutex
	// seen only decides whether an instance is worth a look. Its values are never changed.
	seen map[logicalcluster.Name]protected
}

// New makes a marker. It changes nothing before Run.
func New(catalog *registry.Catalog, sources plane.Sources, bindings *kcp.Bindings) *Marker {
	return &Marker{
		catalog: catalog, sources: sources, bindings: bindings, seen: map[logicalcluster.Name]protected{},
		queue: fairqueue.NewWorkqueue(fairqueue.Config[logicalcluster.Name]{TenantOf: logicalcluster.Name.String, RetryFirst: retryFirst, RetryMost: retryMost}),
	}
}

// Run works until ctx ends. It can be called once.
func (m *Marker) Run(ctx context.Context) {
	var running sync.WaitGroup
	for range workers {
		running.Go(func() { m.queue.Work(ctx, workTimeout, m.process) })
	}
	wait.UntilWithContext(ctx, m.watch, watchRetry)
	m.queue.ShutDown()
	running.Wait()
}

func (m *Marker) watch(ctx context.Context) {
	home, err := m.catalog.Instances().Home()
	if err == nil {
		export := v1alpha1.ExportKey{Cluster: home, Name: kcp.UsageExport}
		err = m.sources.WatchAll(ctx, v1alpha1.TargetConsumer, export, v1alpha1.GroupVersion.WithResource("usages"), func(event watch.EventType, usage metav1.Object) {
			if event != watch.Bookmark {
				m.queue.Add(logicalcluster.From(usage))
			}
		})
	}
	if err != nil {
		klog.FromContext(ctx).V(4).Info("usages can't be watched yet", "err", err)
	}
}

// Handle is called with the events of bindings. Usages count only once their binding was seen, which may be after their own events.
func (m *Marker) Handle(happened kcp.Event) {
	if happened.Export.Name == kcp.UsageExport && happened.Cluster != "" {
		m.queue.Add(happened.Cluster)
	}
}

// Put is called with each version of a stored instance.
func (m *Marker) Put(instance *unstructured.Unstructured) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if cluster := logicalcluster.From(instance); !m.seen[cluster].agreesWith(instance) {
		m.queue.Add(cluster)
	}
}

// Protects asks kcp, so that a Usage counts whose instance is not marked yet.
func (m *Marker) Protects(ctx context.Context, instance *unstructured.Unstructured) (bool, error) {
	found, err := m.read(ctx, logicalcluster.From(instance))
	return found.has(instance), err
}

func (m *Marker) read(ctx context.Context, cluster logicalcluster.Name) (protected, error) {
	home, err := m.catalog.Instances().Home()
	if err != nil {
		return nil, err
	}
	found := protected{}
	return found, m.bindings.EachUsage(ctx, home, cluster, found.add)
}

func (m *Marker) process(ctx context.Context, cluster logicalcluster.Name) error {
	err := m.markAll(ctx, cluster)
	if err != nil {
		klog.FromContext(ctx).V(2).Info("usages can't be followed now", "cluster", cluster, "err", err)
	}
	return err
}

func (m *Marker) markAll(ctx context.Context, cluster logicalcluster.Name) error {
	wanted, err := m.read(ctx, cluster)
	if err != nil {
		return err
	}
	m.remember(cluster, wanted) // before the lists, so that Put finds what they miss
	stored := m.catalog.Instances()
	collections, err := stored.Collections(ctx, cluster)
	for _, collection := range collections {
		instances, failure := stored.List(ctx, collection)
		for i := range instances {
			if !wanted.agreesWith(&instances[i]) {
				failure = errors.Join(failure, m.mark(ctx, collection.Export, &instances[i], wanted))
			}
		}
		err = errors.Join(err, failure)
	}
	return err
}

func (m *Marker) remember(cluster logicalcluster.Name, found protected) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.seen[cluster] = found; len(found) == 0 {
		delete(m.seen, cluster)
	}
}

// mark ends no protection of an instance without a binding. That would delete it, and the Usage may only be absent too.
func (m *Marker) mark(ctx context.Context, export v1alpha1.ExportKey, instance *unstructured.Unstructured, wanted protected) error {
	key, served := registry.KeyOf(export, instance), m.catalog.Storage(export)
	if served == nil {
		return errNotLoaded
	}
	waiting, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	unlock, err := served.Records.Lock(waiting, key)
	if err != nil {
		return err
	}
	defer unlock()
	if !wanted.has(instance) && !m.bindings.SeenBound(export, key.Cluster) {
		return errUnbound
	}
	_, err = served.Records.EditMetadata(ctx, key, wanted.mark)
	return err
}
