// Package podscene has stored instances and a host in memory, for tests of what reaches exposed Pods. Its failures can be forced, and
// it works inside testing/synctest. test/offerings has the real servers.
package podscene

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sync"
	"testing"

	"github.com/coder/websocket"
	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
)

// Port is the one that all resources expose at first.
const Port = 5432

// Scene is the store, the host and the recorders. While a session runs, change it only through Change.
type Scene struct {
	plane.Plane
	// Root is the first instance.
	Root *exposed.Instance
	Pods map[string]*corev1.Pod
	// ReadLog answers a request for a log.
	ReadLog func(ctx context.Context, pod string) (string, error)
	// Kubelet serves the streams that are dialed from now on. The connection is closed in order when it returns.
	Kubelet func(to plane.PodStream, conn *websocket.Conn)
	// DialError fails each stream, unless it is nil.
	DialError error
	// GetError fails the read that confirms a Pod, unless it is nil.
	GetError error
	Warnings string
	Events   []events.Event

	t         *testing.T
	mutex     sync.Mutex
	instances map[string]*exposed.Instance
}

// New has one instance without children.
func New(t *testing.T) *Scene {
	s := &Scene{t: t, Pods: map[string]*corev1.Pod{}, instances: map[string]*exposed.Instance{}}
	s.Root = s.newInstance("root")
	return s
}

func (s *Scene) newInstance(name string) *exposed.Instance {
	instance := &exposed.Instance{
		Key: v1alpha1.InstanceKey{Cluster: "consumer", Name: name}, Object: &unstructured.Unstructured{}, Program: &engine.Program{}, Newest: &engine.Program{},
	}
	instance.Object.SetUID(types.UID(name))
	s.instances[name] = instance
	return instance
}

// AddRow lists a child, whose UID is its name. Both revisions of its resource expose everything.
func AddRow(of *exposed.Instance, id string, gvr schema.GroupVersionResource, kind, name string) *v1alpha1.ComposedResource {
	for _, program := range []*engine.Program{of.Program, of.Newest} {
		if !slices.ContainsFunc(program.Nodes, func(node engine.Node) bool { return string(node.ID) == id }) {
			program.Nodes = append(program.Nodes, engine.Node{
				ID: v1alpha1.NodeID(id), GVR: gvr, ExposesLogs: true, Access: engine.Access{Exec: true, Run: true, Ports: []int32{Port}},
			})
		}
	}
	of.Inventory.Resources = append(of.Inventory.Resources, v1alpha1.ComposedResource{
		ID: id, Target: v1alpha1.TargetHost, APIVersion: gvr.GroupVersion().String(), Kind: kind, Resource: gvr.Resource,
		Namespace: "default", Name: name, UID: types.UID(name),
	})
	return &of.Inventory.Resources[len(of.Inventory.Resources)-1]
}

// LabelsOf are the marks on the children of an instance.
func LabelsOf(of *exposed.Instance) map[string]string {
	return map[string]string{v1alpha1.LabelInstanceUID: string(of.Object.GetUID()), v1alpha1.LabelConsumerCluster: of.Key.Cluster.String()}
}

// AddPod adds a child that is a ready Pod with running containers.
func (s *Scene) AddPod(of *exposed.Instance, id, name string, containers ...string) *corev1.Pod {
	AddRow(of, id, workloads.Pods, "Pod", name)
	pod := &corev1.Pod{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name, UID: types.UID(name), Labels: LabelsOf(of)},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
	for _, container := range containers {
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: container})
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses,
			corev1.ContainerStatus{Name: container, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}})
	}
	s.Pods[name] = pod
	return pod
}

// Nest adds a child that is an instance.
func (s *Scene) Nest(parent *exposed.Instance, id, name string) *exposed.Instance {
	row := AddRow(parent, id, schema.GroupVersionResource{Group: "example.org", Version: "v1", Resource: "databases"}, "Database", name)
	row.Target, row.Nested = v1alpha1.TargetConsumer, true
	nested := s.newInstance(name)
	nested.Object.SetLabels(LabelsOf(parent))
	return nested
}

// Change replaces the first instance by a copy that edit has changed, as a write to etcd would.
func (s *Scene) Change(edit func(*exposed.Instance)) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	next := *s.instances[s.Root.Key.Name]
	next.Object, next.Inventory = next.Object.DeepCopy(), *next.Inventory.DeepCopy()
	edit(&next)
	s.instances[s.Root.Key.Name] = &next
}

// Finder searches the scene.
func (s *Scene) Finder() exposed.Finder { return exposed.Finder{Store: s, Planes: s} }

// Load implements exposed.Store.
func (s *Scene) Load(_ context.Context, key v1alpha1.InstanceKey) (*exposed.Instance, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.instances[key.Name], nil
}

// Nested implements exposed.Store.
func (s *Scene) Nested(ctx context.Context, _ v1alpha1.InstanceKey, row v1alpha1.ComposedResource) (*exposed.Instance, error) {
	return s.Load(ctx, v1alpha1.InstanceKey{Name: string(row.UID)})
}

// OnHost implements plane.Planes.
func (s *Scene) OnHost(v1alpha1.HostKey) plane.Planes { return s }

// For implements plane.Planes.
func (s *Scene) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return s, nil
}

// Get implements plane.Plane.
func (s *Scene) Get(_ context.Context, pod plane.Object) (*unstructured.Unstructured, error) {
	if s.GetError != nil {
		return nil, s.GetError
	}
	return s.get(pod)
}

func (s *Scene) get(pod plane.Object) (*unstructured.Unstructured, error) {
	if s.Pods[pod.Name] == nil {
		return nil, apierrors.NewNotFound(pod.GVR.GroupResource(), pod.Name)
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(s.Pods[pod.Name])
	return &unstructured.Unstructured{Object: fields}, err
}

// Find implements plane.Plane.
func (s *Scene) Find(_ context.Context, pod plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	found, err := s.get(pod)
	return found, pod, err
}

// Log implements plane.Plane.
func (s *Scene) Log(ctx context.Context, pod plane.Object, _ url.Values, limit int64) ([]byte, error) {
	text, err := s.ReadLog(ctx, pod.Name)
	return []byte(text[:min(len(text), int(limit))]), err
}

// Dial implements plane.PodStreams.
func (s *Scene) Dial(ctx context.Context, _ v1alpha1.HostKey, to plane.PodStream) (*channel.Conn, error) {
	if s.DialError != nil {
		return nil, s.DialError
	}
	kubelet := s.Kubelet
	return s.Connect(ctx, to.Protocol, func(w http.ResponseWriter, r *http.Request) {
		conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{to.Protocol}})
		if err != nil {
			s.t.Error(err)
			return
		}
		kubelet(to, conn)
		_ = conn.Close(websocket.StatusNormalClosure, "")
	})
}

// Connect opens a WebSocket to a handler, over a network in memory.
func (s *Scene) Connect(ctx context.Context, protocol string, serve http.HandlerFunc) (*channel.Conn, error) {
	server := httptest.NewTestServer(s.t, serve)
	client := server.Client()
	address, err := url.Parse(server.URL)
	if err != nil {
		return nil, err
	}
	return channel.Dial(ctx, client, address, protocol, nil)
}

// AddWarning implements warning.Recorder.
func (s *Scene) AddWarning(_, text string) { s.Warnings += text + "\n" }

// Record implements exposed.Recorder.
func (s *Scene) Record(_ events.Place, _ *unstructured.Unstructured, happened events.Event) {
	s.Events = append(s.Events, happened)
}

// Drain reads until the other side leaves, as the kubelet of a silent container does.
func Drain(_ plane.PodStream, conn *websocket.Conn) {
	for {
		if _, _, err := conn.Read(context.Background()); err != nil {
			return
		}
	}
}

// Send writes one message as the kubelet.
func Send(conn *websocket.Conn, message string) {
	_ = conn.Write(context.Background(), websocket.MessageBinary, []byte(message)) // the test notices what is missing
}
