package workload

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// The first check follows firstPause after a change of a child, when scheduler and kubelet have had their try. Each further pause
	// is a second longer, up to maxPause.
	firstPause = 2 * time.Second
	maxPause   = 30 * time.Second
	// checkTimeout bounds how long one child has its host's turn.
	checkTimeout = time.Minute
	// maxHosts bounds the memory of hosts that are no longer used.
	maxHosts = 256
)

// Version is a child with one desired state. A cause does not outlast it.
type Version struct {
	uid  types.UID
	hash string
}

// VersionOf returns the version of a live child.
func VersionOf(child *unstructured.Unstructured) Version {
	return Version{child.GetUID(), child.GetAnnotations()[v1alpha1.AnnotationDesiredHash]}
}

// Causes has an entry for each child that was checked.
type Causes map[Version]Cause

// Instance has the children of an instance that are not ready, and may have Pods.
type Instance struct {
	Key      v1alpha1.InstanceKey
	Host     v1alpha1.HostKey
	Planes   plane.Planes
	Children []Child
}

// Loop is who reconciles instances.
type Loop interface {
	// Reconciles says whether the instance exists, and is this replica's.
	Reconciles(key v1alpha1.InstanceKey) bool
	// CausesChanged asks for a pass.
	CausesChanged(key v1alpha1.InstanceKey)
}

// Monitor polls the Pods of children that are not ready, apart from passes and requests. A watch would have to cover all Pods of a
// host, since they lack krop's labels. Safe for concurrent use.
type Monitor struct {
	loop    Loop
	polling sync.WaitGroup

	mutex     sync.Mutex
	instances map[v1alpha1.InstanceKey]*tracked
	hosts     *lru.Cache // v1alpha1.HostKey -> *host
}

// tracked is an instance with a goroutine. The monitor's mutex guards instance and causes.
type tracked struct {
	instance Instance
	causes   Causes
	changed  chan struct{}
	stop     context.CancelFunc
}

// NewMonitor returns a monitor that tracks nothing yet.
func NewMonitor(loop Loop) *Monitor {
	return &Monitor{loop: loop, instances: map[v1alpha1.InstanceKey]*tracked{}, hosts: lru.New(maxHosts)}
}

// Track replaces the children that are polled for an instance. Polling ends with ctx, or when there are none.
func (m *Monitor) Track(ctx context.Context, instance Instance) {
	if len(instance.Children) == 0 {
		m.Forget(instance.Key)
		return
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if t := m.instances[instance.Key]; t != nil {
		t.update(instance)
		return
	}
	ctx, stop := context.WithCancel(ctx)
	t := &tracked{instance: instance, causes: Causes{}, changed: make(chan struct{}, 1), stop: stop}
	m.instances[instance.Key] = t
	m.polling.Go(func() { m.poll(ctx, instance.Key, t) })
}

func (t *tracked) update(instance Instance) {
	if !slices.EqualFunc(t.instance.Children, instance.Children, func(a, b Child) bool { return a.resourceVersion == b.resourceVersion }) {
		select {
		case t.changed <- struct{}{}:
		default:
		}
	}
	t.instance = instance
	maps.DeleteFunc(t.causes, func(version Version, _ Cause) bool {
		return !slices.ContainsFunc(instance.Children, func(child Child) bool { return child.version == version })
	})
}

// Forget stops polling for an instance.
func (m *Monitor) Forget(key v1alpha1.InstanceKey) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if t := m.instances[key]; t != nil {
		t.stop()
		delete(m.instances, key)
	}
}

// Causes returns what is known of an instance's children. It makes no call.
func (m *Monitor) Causes(key v1alpha1.InstanceKey) Causes {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if t := m.instances[key]; t != nil {
		return maps.Clone(t.causes)
	}
	return nil
}

// Wait returns when all polling has ended.
func (m *Monitor) Wait() { m.polling.Wait() }

func (m *Monitor) poll(ctx context.Context, key v1alpha1.InstanceKey, t *tracked) {
	for longer := time.Duration(0); concurrent.Sleep(ctx, firstPause) == nil; {
		if !m.loop.Reconciles(key) {
			m.Forget(key)
			return
		}
		instance, on := m.current(t)
		earlier := m.Causes(key)
		for _, child := range instance.Children {
			if cause, known := on.check(ctx, instance, child, earlier[child.version]); known && m.record(t, child, cause) {
				m.loop.CausesChanged(key)
			}
		}
		select {
		case <-ctx.Done():
		case <-t.changed:
			longer = 0
		case <-time.After(longer):
			longer = min(longer+time.Second, maxPause-firstPause)
		}
	}
}

func (m *Monitor) current(t *tracked) (Instance, *host) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	on, known := m.hosts.Get(t.instance.Host)
	if !known {
		on = newHost()
		m.hosts.Add(t.instance.Host, on)
	}
	return t.instance, on.(*host)
}

// record says whether the instance's status may have to change.
func (m *Monitor) record(t *tracked, child Child, cause Cause) bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	earlier, wasChecked := t.causes[child.version]
	t.causes[child.version] = cause
	return cause != earlier || child.HasCause && !wasChecked
}
