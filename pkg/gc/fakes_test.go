package gc

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

var (
	testExport   = v1alpha1.ExportKey{Cluster: "provider", Name: "things.example.org"}
	testResource = schema.GroupResource{Group: "example.org", Resource: "things"}
	testGVR      = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
)

// testProgram is that of revision v1, v2 and so on.
func testProgram(revision string, nodes ...engine.Node) *engine.Program {
	number, _ := strconv.ParseInt(strings.TrimPrefix(revision, "v"), 10, 64)
	return &engine.Program{Blueprint: "things", Export: testExport, SpecHash: revision, Revision: number, Nodes: nodes}
}

// only is a blueprint with no earlier revisions.
func only(program *engine.Program) *registry.Programs { return registry.NewPrograms(program, nil, nil) }

func testKey(cluster, name string) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Export: testExport, Cluster: logicalcluster.Name(cluster), Namespace: "default", Name: name}
}

// memory is Instances without etcd, for tests that force what etcd wouldn't do.
type memory struct {
	mutex    sync.Mutex
	revision int
	objects  map[v1alpha1.InstanceKey]*unstructured.Unstructured
	watchers []chan watch.Event
	locked   map[v1alpha1.InstanceKey]chan struct{}
	failUIDs error
	// label is what every write puts on; "" for nothing.
	label string
	reads int // of UIDs
	// granted and refused count what became of attempts to lock.
	granted, refused int
}

var _ Instances = &memory{}

func newMemory() *memory {
	return &memory{objects: map[v1alpha1.InstanceKey]*unstructured.Unstructured{}, locked: map[v1alpha1.InstanceKey]chan struct{}{}}
}

func (m *memory) keyOf(instance *unstructured.Unstructured) v1alpha1.InstanceKey {
	return testKey(logicalcluster.From(instance).String(), instance.GetName())
}

func (m *memory) put(instance *unstructured.Unstructured) *unstructured.Unstructured {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	key := m.keyOf(instance)
	event := watch.Modified
	if m.objects[key] == nil {
		event = watch.Added
	}
	return m.write(key, event, instance)
}

// write stores and tells; the mutex is held.
func (m *memory) write(key v1alpha1.InstanceKey, event watch.EventType, instance *unstructured.Unstructured) *unstructured.Unstructured {
	m.revision++
	instance = instance.DeepCopy()
	if m.label != "" {
		instance.SetLabels(map[string]string{"claimed": m.label})
	}
	instance.SetResourceVersion(strconv.Itoa(m.revision))
	m.objects[key] = instance
	if event == watch.Deleted {
		delete(m.objects, key)
	}
	for _, watcher := range m.watchers {
		watcher <- watch.Event{Type: event, Object: instance.DeepCopy()}
	}
	return instance.DeepCopy()
}

// remove deletes by force, whatever finalizers there are.
func (m *memory) remove(key v1alpha1.InstanceKey) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.write(key, watch.Deleted, m.objects[key])
}

func (m *memory) Get(_ context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if object, ok := m.objects[key]; ok {
		return object.DeepCopy(), nil
	}
	return nil, apierrors.NewNotFound(testResource, key.Name)
}

func (m *memory) UIDsIn(_ context.Context, in logicalcluster.Name) (sets.Set[types.UID], error) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.reads++
	if m.failUIDs != nil {
		return nil, m.failUIDs
	}
	uids := sets.New[types.UID]()
	for key, object := range m.objects {
		if key.Cluster == in {
			uids.Insert(object.GetUID())
		}
	}
	return uids, nil
}

func (m *memory) Record(_ context.Context, _, instance *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	key := m.keyOf(instance)
	current, ok := m.objects[key]
	if !ok {
		return nil, apierrors.NewNotFound(testResource, key.Name)
	}
	if current.GetResourceVersion() != instance.GetResourceVersion() {
		return nil, apierrors.NewConflict(testResource, key.Name, nil)
	}
	return m.write(key, watch.Modified, instance), nil
}

func (m *memory) RecordIfRoom(ctx context.Context, stored, next *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	return m.Record(ctx, stored, next)
}

func (m *memory) Delete(_ context.Context, key v1alpha1.InstanceKey) error {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	current, ok := m.objects[key]
	if !ok {
		return apierrors.NewNotFound(testResource, key.Name)
	}
	current = current.DeepCopy()
	now := metav1.Now()
	current.SetDeletionTimestamp(&now)
	m.write(key, watch.Modified, current)
	return nil
}

func (m *memory) DeleteExactly(ctx context.Context, key v1alpha1.InstanceKey, uid types.UID) error {
	current, err := m.Get(ctx, key)
	if err == nil && current.GetUID() != uid {
		return apierrors.NewConflict(testResource, key.Name, nil)
	}
	return m.Delete(ctx, key)
}

func (m *memory) Finalize(_ context.Context, instance *unstructured.Unstructured) error {
	m.remove(m.keyOf(instance))
	return nil
}

// claim says what every write puts on from now on.
func (m *memory) claim(label string) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.label = label
}

func (m *memory) Labelled(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	object, ok := m.objects[key]
	return !ok || object.GetLabels()["claimed"] == m.label, nil
}

func (m *memory) Relabel(_ context.Context, key v1alpha1.InstanceKey) (before, after *unstructured.Unstructured, err error) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	before, ok := m.objects[key]
	if !ok {
		return nil, nil, nil
	}
	return before.DeepCopy(), m.write(key, watch.Modified, before), nil
}

func (m *memory) Lock(ctx context.Context, key v1alpha1.InstanceKey) (func(), error) {
	m.mutex.Lock()
	lock, ok := m.locked[key]
	if !ok {
		lock = make(chan struct{}, 1)
		m.locked[key] = lock
	}
	m.mutex.Unlock()
	select {
	case lock <- struct{}{}:
		m.count(&m.granted)
		return func() { <-lock }, nil
	case <-ctx.Done():
		m.count(&m.refused)
		return nil, ctx.Err()
	}
}

func (m *memory) count(what *int) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	*what++
}

func (m *memory) counted(what *int) int {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return *what
}

// instance is one as a request would have stored it.
func instance(cluster, name, uid string, rows ...v1alpha1.ComposedResource) *unstructured.Unstructured {
	object := stored(cluster, name, uid)
	object.SetFinalizers([]string{v1alpha1.Finalizer})
	list := make([]any, 0, len(rows))
	for _, row := range rows {
		list = append(list, map[string]any{
			"id": row.ID, "target": string(row.Target), "apiVersion": row.APIVersion, "kind": row.Kind,
			"resource": row.Resource, "namespace": row.Namespace, "name": row.Name, "uid": string(row.UID), "state": "Ready",
			"deletionPolicy": string(row.DeletionPolicy), "holdsData": string(cmp.Or(row.HoldsData, v1alpha1.DataNone)), "dataBasis": string(row.DataBasis),
		})
	}
	_ = unstructured.SetNestedSlice(object.Object, list, "status", "composition", "resources")
	return object
}

// composer is a Composer that does what a test says.
type composer struct {
	dryRun    func(compose.Request) (*compose.Result, error)
	mutex     sync.Mutex
	apply     func(compose.Request) (*compose.Result, error)
	teardown  func(context.Context, compose.Request, compose.StatusWriter) (bool, *compose.Result, error)
	preflight func(compose.Request) error
	applied   []string // spec hash and instance, in order
}

func (c *composer) Apply(_ context.Context, request compose.Request, _ compose.StatusWriter) (*compose.Result, error) {
	c.mutex.Lock()
	c.applied = append(c.applied, request.Program.SpecHash+" "+request.Instance.GetName())
	apply := c.apply
	c.mutex.Unlock()
	if apply != nil {
		return apply(request)
	}
	return &compose.Result{Instance: request.Instance, Plan: &engine.Plan{}}, nil
}

func (c *composer) Preflight(_ context.Context, request compose.Request) (*compose.Result, error) {
	c.mutex.Lock()
	preflight := c.preflight
	c.mutex.Unlock()
	if preflight != nil {
		if err := preflight(request); err != nil {
			return nil, err
		}
	}
	if request.DryRun && c.dryRun != nil {
		return c.dryRun(request)
	}
	return &compose.Result{Instance: request.Instance, Plan: &engine.Plan{}}, nil
}

func (c *composer) Prune(_ context.Context, request compose.Request, plan *engine.Plan, _ compose.StatusWriter) (*compose.Result, error) {
	return &compose.Result{Instance: request.Instance, Plan: plan}, nil
}

func (c *composer) Teardown(ctx context.Context, request compose.Request, statuses compose.StatusWriter) (bool, *compose.Result, error) {
	if c.teardown != nil {
		return c.teardown(ctx, request, statuses)
	}
	return true, &compose.Result{Instance: request.Instance}, nil
}

func (c *composer) RevertPause(types.UID, types.UID) time.Duration { return 0 }

func (c *composer) passes() []string {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return append([]string(nil), c.applied...)
}

func (c *composer) count(of string) int {
	n := 0
	for _, pass := range c.passes() {
		if pass == of {
			n++
		}
	}
	return n
}

func (*composer) Expire(_ context.Context, request compose.Request, _ []v1alpha1.ComposedResource, _ deletion.Facts, _ compose.StatusWriter) (*compose.Result, error) {
	return &compose.Result{Instance: request.Instance}, nil
}

// sources hands events of children out by source.
type sources struct {
	mutex  sync.Mutex
	open   map[planeResource]func(watch.EventType, metav1.Object)
	starts map[planeResource]int
	ends   map[planeResource]int
}

func newSources() *sources {
	return &sources{open: map[planeResource]func(watch.EventType, metav1.Object){}, starts: map[planeResource]int{}, ends: map[planeResource]int{}}
}

func (s *sources) Watch(ctx context.Context, target v1alpha1.Target, _ v1alpha1.ExportKey, _ string, gvr schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error {
	of := planeResource{target: target, gvr: gvr}
	var handling sync.Mutex // a real watch delivers one event at a time
	s.mutex.Lock()
	s.open[of] = func(event watch.EventType, object metav1.Object) {
		handling.Lock()
		defer handling.Unlock()
		handle(event, object)
	}
	s.starts[of]++
	start := s.starts[of]
	s.mutex.Unlock()
	<-ctx.Done()
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.starts[of] == start {
		delete(s.open, of)
	}
	s.ends[of]++
	return nil
}

// WatchAll is like Watch, of the source's outside.
func (s *sources) WatchAll(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, gvr schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error {
	return s.Watch(ctx, outside(target), export, "", gvr, handle)
}

// outside is the target under which a test finds the watch of all objects of a source.
func outside(target v1alpha1.Target) v1alpha1.Target { return "all of " + target }

func (s *sources) started(of planeResource) int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.starts[of]
}

func (s *sources) ended(of planeResource) int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.ends[of]
}

func (s *sources) isOpen(of planeResource) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.open[of] != nil
}

func (s *sources) tell(of planeResource, event watch.EventType, child *unstructured.Unstructured) {
	s.mutex.Lock()
	handle := s.open[of]
	s.mutex.Unlock()
	handle(event, child)
}

func (s *sources) SourcesOn(v1alpha1.HostKey) plane.Sources { return s }

// notServed is what an API server answers where it has no such resource.
var notServed = apierrors.NewGenericServerResponse(404, "get", schema.GroupResource{}, "", "404 page not found", 0, true)

// shared is a provider's or host plane with objects in memory.
type shared struct {
	plane.Plane
	mutex   sync.Mutex
	objects map[plane.Object]*unstructured.Unstructured
	deleted []string
	fail    error
	serves  []string // versions
}

func (s *shared) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return s, nil
}

func (s *shared) Get(_ context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.fail != nil {
		return nil, s.fail
	}
	if len(s.serves) > 0 && !slices.Contains(s.serves, object.GVR.Version) {
		return nil, notServed
	}
	if live, ok := s.objects[object]; ok {
		return live.DeepCopy(), nil
	}
	return nil, apierrors.NewNotFound(object.GVR.GroupResource(), object.Name)
}

func (s *shared) Find(ctx context.Context, object plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	if len(s.serves) > 0 {
		object.GVR.Version = s.serves[0]
	}
	live, err := s.Get(ctx, object)
	return live, object, err
}

func (s *shared) Delete(_ context.Context, object plane.Object, only plane.DeleteOptions) (gone bool, err error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if live := s.objects[object]; live == nil || live.GetUID() != *only.UID {
		return false, apierrors.NewConflict(object.GVR.GroupResource(), object.Name, nil)
	}
	delete(s.objects, object)
	s.deleted = append(s.deleted, object.Name)
	return true, nil
}

func (s *shared) wasDeleted() []string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Clone(s.deleted)
}

func (s *shared) has(name string) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for object := range s.objects {
		if object.Name == name {
			return true
		}
	}
	return false
}

func (s *shared) OnHost(v1alpha1.HostKey) plane.Planes { return s }

// bindings is what is known of bindings.
type bindings struct {
	mutex   sync.Mutex
	changed func(v1alpha1.ExportKey, logicalcluster.Name, bool)
	bound   sets.Set[logicalcluster.Name]
	unknown bool // nothing can be known
	reads   int
}

// Holders knows of no export but the tests' own.
func (b *bindings) Holders(_ context.Context, export v1alpha1.ExportKey) (holders sets.Set[logicalcluster.Name], known bool) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.reads++
	if b.unknown || export != testExport {
		return nil, false
	}
	return b.bound.Clone(), true
}

func (b *bindings) LastingAmong(ctx context.Context, export v1alpha1.ExportKey, consumers sets.Set[logicalcluster.Name]) (lasting map[logicalcluster.Name]bool, unknown, doubtful sets.Set[logicalcluster.Name]) {
	holders, known := b.Holders(ctx, export)
	if !known {
		return nil, consumers, nil
	}
	lasting = map[logicalcluster.Name]bool{}
	for holder := range holders {
		lasting[holder] = true
	}
	return lasting, nil, nil
}

func (*bindings) IsOnEmptyShard(logicalcluster.Name) bool { return false }

func (*bindings) Expect(v1alpha1.ExportKey, []logicalcluster.Name) {}

func (*bindings) PathOf(logicalcluster.Name) (_ logicalcluster.Path, known bool) {
	return logicalcluster.Path{}, false
}

func (b *bindings) set(cluster logicalcluster.Name, bound bool) {
	b.mutex.Lock()
	b.unknown = false
	b.bound.Delete(cluster)
	if bound {
		b.bound.Insert(cluster)
	}
	b.mutex.Unlock()
	b.changed(testExport, cluster, bound)
}

func (b *bindings) asked() int {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.reads
}

// known says that from now on the bindings are certainly those that are set.
func (b *bindings) known() {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.unknown = false
}

func run(t *testing.T, l *InstanceController) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); l.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-ended })
}

// oneShard is a kcp in which an absence is proven.
type oneShard struct{ unknownKcp }

func (oneShard) ProvesAbsence(context.Context, logicalcluster.Name) bool { return true }

func (m *memory) DeleteWithData(ctx context.Context, key v1alpha1.InstanceKey, uid types.UID) error {
	current, err := m.Get(ctx, key)
	if err == nil && current.GetUID() == uid {
		current = current.DeepCopy()
		fate.GoWithData(current)
		m.write(key, watch.Modified, current)
	}
	return m.DeleteExactly(ctx, key, uid)
}
