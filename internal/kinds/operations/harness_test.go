package operations

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"github.com/google/go-cmp/cmp"
	"github.com/kcp-dev/logicalcluster/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/rand"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/client-go/dynamic"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/encryption"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

const provider logicalcluster.Name = "provider"

var (
	server *planetest.Server

	databases  = v1alpha1.ExportKey{Cluster: provider, Name: "databases.example.org"}
	configMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	secrets    = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
	namespaces = schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}
	jobs       = operationspec.JobKind.GroupVersion().WithResource("jobs")
)

func TestMain(m *testing.M) {
	os.Exit(planetest.Run(func(started *planetest.Server) int { server = started; return m.Run() }))
}

const databaseCRD = `
metadata: {name: databases.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: Database, plural: databases}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, properties: {version: {type: integer}, ready: {type: boolean}}}
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}`

// setup has the kinds on a real etcd, and a function on loopback. All planes are one kube-apiserver, in which it has a namespace.
// In all texts, NS stands for that.
type setup struct {
	fnv1.UnimplementedFunctionRunnerServiceServer
	*testing.T
	ctx        context.Context
	namespace  string
	config     Config
	controller *Controller
	rest       *kinds.REST[v1alpha1.Operation]
	instances  *registry.Records
	program    *engine.Program
	proxy      *planetest.Workspaces
	client     dynamic.Interface
	clock      *clocktesting.FakePassiveClock
	connection *functionclient.Connection

	ending, left atomic.Bool
	// answer gives the function's answer as YAML.
	answer   atomic.Pointer[func(context.Context, *fnv1.RunFunctionRequest) string]
	mutex    sync.Mutex
	requests []*fnv1.RunFunctionRequest

	// lag keeps events from the watch cache of instances while it is locked.
	lag sync.Mutex
}

// prepare starts no controller.
func prepare(t *testing.T) *setup {
	t.Parallel()
	return prepareAlone(t)
}

// prepareAlone is for tests that read the metrics of the process.
func prepareAlone(t *testing.T) *setup {
	s := &setup{T: t, namespace: "test-" + rand.String(8), clock: clocktesting.NewFakePassiveClock(time.Now()), client: dynamic.NewForConfigOrDie(server.Admin)}
	s.ctx = genericapirequest.WithNamespace(etcd.WithCluster(t.Context(), provider), "")
	s.put(namespaces, `{apiVersion: v1, kind: Namespace, metadata: {name: NS}}`)
	s.answers("{}")
	limits := budget.Limits{budget.FunctionSeconds: 120}
	s.serveFunction(limits)
	s.proxy = planetest.NewWorkspaces(t, server.Admin)
	planes, err := plane.New(plane.Config{Kcp: s.proxy.User(server.Admin), Host: s.proxy.User(server.Admin), Consumers: planetest.Consumers(s.proxy.URL)})
	s.must(err)
	s.config = Config{
		Export:  v1alpha1.ExportKey{Cluster: "home"},
		Catalog: &registry.Catalog{}, Planes: planes, Claims: s, Functions: s, Clock: s.clock,
		Runtime: s.runtime(limits),
	}
	s.openStores()
	s.controller = New(s.config)
	s.rest = NewREST(s.controller)
	return s
}

func (s *setup) runtime(limits budget.Limits) *kinds.Runtime {
	return &kinds.Runtime{Providers: s, Limits: limits, GracePeriod: time.Hour}
}

func start(t *testing.T) *setup {
	s := prepare(t)
	s.replica()
	return s
}

// replica runs one more controller, which believes that it owns everything.
func (s *setup) replica() (stop func()) { return s.replicaUnder(s.Context()) }

func (s *setup) replicaUnder(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	config := s.config
	config.Runtime = s.runtime(config.Limits)
	controller := New(config)
	running.Go(func() { _ = controller.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	s.Cleanup(stop)
	return stop
}

func (s *setup) serveFunction(limits budget.Limits) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	serving := grpc.NewServer()
	fnv1.RegisterFunctionRunnerServiceServer(serving, s)
	go func() { _ = serving.Serve(listener) }()
	s.Cleanup(serving.Stop)
	s.connection, err = functionclient.Connect(functionclient.Endpoint{Address: listener.Addr().String(), Plaintext: true}, limits)
	s.must(err)
	s.Cleanup(s.connection.Close)
}

func (s *setup) encryption() value.ResourceTransformers {
	file := filepath.Join(s.TempDir(), "encryption.yaml")
	s.must(os.WriteFile(file, []byte(`apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: ["*.*"], providers: [{aesgcm: {keys: [{name: a, secret: MDEyMzQ1Njc4OWFiY2RlZg==}]}}]}]`), 0o600))
	config, err := encryption.Load(s.Context(), file)
	s.must(err)
	return config.Transformers()
}

func (s *setup) openStores() {
	embedded, err := etcd.Start(s.Context(), etcd.EmbeddedConfig{DataDir: s.TempDir(), UnsafeNoFsync: true})
	s.must(err)
	s.Cleanup(embedded.Stop)
	backend, err := etcd.Connect(s.Context(), etcd.BackendConfig{Client: embedded.Client(), Encryption: s.encryption()})
	s.must(err)
	s.Cleanup(backend.Close)
	etcdtest.Intercept(backend.Client(), backend.Client().KV, laggingWatcher{backend.Client().Watcher, &s.lag})
	open := func(definition *apiextensionsv1.CustomResourceDefinition, err error) *kind.Store {
		s.must(err)
		of, err := kind.New(definition)
		s.must(err)
		store, err := kind.NewStore(of, kind.StoreOptions{Backend: backend, ExportCluster: "home", Allowed: []string{v1alpha1.AnnotationForceDelete, v1alpha1.AnnotationRun}})
		s.must(err)
		s.Cleanup(store.Destroy)
		s.must(store.WaitReady(s.Context()))
		return store
	}
	s.config.Operations, s.config.Runs = open(manifests.Definition(manifests.OperationCRD)), open(manifests.Definition(manifests.OperationRunCRD))
	s.config.StoredFunctions = registry.NewRecords(s.config.Export, open(manifests.Definition(manifests.FunctionCRD)), &registry.Locks{})
	s.must(s.config.StoredFunctions.Create(s.ctx, s.parse(fmt.Sprintf(
		"{apiVersion: %s, kind: Function, metadata: {name: f, annotations: {kcp.io/cluster: %s}}, spec: {address: 'localhost:1'}}", v1alpha1.GroupVersion, provider))))
	s.config.StoredHosts = registry.NewRecords(s.config.Export, open(manifests.Definition(manifests.HostCRD)), &registry.Locks{})
	s.config.Storage, s.config.Changes = backend, backend.Values("changes")
	s.program = &engine.Program{
		Blueprint: "databases", Export: databases, CRD: &apiextensionsv1.CustomResourceDefinition{}, Isolates: true,
		Claims: []v1alpha1.PermissionClaim{{Resource: "configmaps", Verbs: plane.ComposeVerbs}},
		Nodes:  []engine.Node{{ID: "login", Target: v1alpha1.TargetProvider, GVK: operationspec.SecretKind}},
	}
	store := open(s.program.CRD, yaml.Unmarshal([]byte(databaseCRD), s.program.CRD))
	s.instances = registry.NewRecords(databases, store, &registry.Locks{})
	s.config.Catalog.Set(&registry.Served{Export: databases, Kind: store.Kind, Records: s.instances, Program: s.program})
	s.config.Catalog.MarkSynced()
}

func (s *setup) IsEnding(context.Context, logicalcluster.Name) bool { return s.ending.Load() }
func (s *setup) HasLeft(context.Context, logicalcluster.Name) bool  { return s.left.Load() }

func (s *setup) Exists(_ context.Context, key v1alpha1.FunctionKey) (bool, error) {
	return key.Name == "f", nil
}

func (s *setup) Connection(context.Context, v1alpha1.FunctionKey) (*functionclient.Connection, error) {
	return s.connection, nil
}

// Unaccepted says that the consumer "wary" has accepted nothing. It panics for the consumer "cursed".
func (s *setup) Unaccepted(_ v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) ([]v1alpha1.PermissionClaim, bool) {
	if consumer == "wary" {
		return claims, true
	}
	if consumer == "cursed" {
		panic("a bug")
	}
	return nil, true
}

func (s *setup) RunFunction(ctx context.Context, request *fnv1.RunFunctionRequest) (*fnv1.RunFunctionResponse, error) {
	s.mutex.Lock()
	s.requests = append(s.requests, request)
	s.mutex.Unlock()
	data, err := yaml.YAMLToJSON([]byte(s.expand((*s.answer.Load())(ctx, request))))
	response := &fnv1.RunFunctionResponse{}
	if err == nil {
		err = protojson.Unmarshal(data, response)
	}
	return response, err
}

func (s *setup) answersBy(answer func(context.Context, *fnv1.RunFunctionRequest) string) {
	s.answer.Store(&answer)
}

func (s *setup) answers(text string) {
	s.answersBy(func(context.Context, *fnv1.RunFunctionRequest) string { return text })
}

// holds keeps calls from being answered until release is called.
func (s *setup) holds() (release func()) {
	released := make(chan struct{})
	s.answersBy(func(ctx context.Context, _ *fnv1.RunFunctionRequest) string {
		select {
		case <-released:
		case <-ctx.Done():
		}
		return "{}"
	})
	return func() { close(released) }
}

// returning is an answer with objects.
func returning(objects ...string) string {
	var entries []string
	for i, object := range objects {
		entries = append(entries, fmt.Sprintf("key%d: {resource: %s}", i, object))
	}
	return "desired: {resources: {" + strings.Join(entries, ", ") + "}}\n"
}

func configMap(name, data string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %q, namespace: NS}, data: {%s}}", name, data)
}

func (s *setup) calls() []*fnv1.RunFunctionRequest {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Clone(s.requests)
}

func (s *setup) awaitCalls(count int) {
	s.Helper()
	s.await(fmt.Sprint(count), func() string { return fmt.Sprint(len(s.calls())) })
}

func required(request *fnv1.RunFunctionRequest, name string) *unstructured.Unstructured {
	items := request.GetRequiredResources()[name].GetItems()
	if len(items) == 0 {
		return &unstructured.Unstructured{}
	}
	return &unstructured.Unstructured{Object: items[0].GetResource().AsMap()}
}

func fieldOf(object *unstructured.Unstructured, path ...string) string {
	value, _, _ := unstructured.NestedFieldNoCopy(object.Object, path...)
	return fmt.Sprint(value)
}

func (s *setup) expand(text string) string { return strings.ReplaceAll(text, "NS", s.namespace) }

func (s *setup) parse(text string) *unstructured.Unstructured {
	s.Helper()
	object := &unstructured.Unstructured{}
	s.must(yaml.Unmarshal([]byte(s.expand(text)), object))
	return object
}

// put applies an object on the planes.
func (s *setup) put(resource schema.GroupVersionResource, text string) *unstructured.Unstructured {
	s.Helper()
	object := s.parse(text)
	stored, err := s.client.Resource(resource).Namespace(object.GetNamespace()).Apply(s.Context(), object.GetName(), object,
		metav1.ApplyOptions{FieldManager: "krop-00000000-0000-0000-0000-000000000000", Force: true})
	s.must(err)
	return stored
}

func (s *setup) objects(resource schema.GroupVersionResource) []unstructured.Unstructured {
	list, err := s.client.Resource(resource).Namespace(s.namespace).List(s.Context(), metav1.ListOptions{})
	s.must(err)
	return list.Items
}

// contents describes the ConfigMaps of the namespace.
func (s *setup) contents() string {
	var all []string
	for _, object := range s.objects(configMaps) {
		all = append(all, object.GetName()+"="+fieldOf(&object, "data"))
	}
	return strings.Join(all, " ")
}

func (s *setup) instanceKey(name string) v1alpha1.InstanceKey {
	consumer, name, _ := strings.Cut(name, "/")
	return v1alpha1.InstanceKey{Cluster: logicalcluster.Name(consumer), Namespace: s.namespace, Name: name}
}

// instance creates CONSUMER/NAME.
func (s *setup) instance(name, labels, spec string, children ...v1alpha1.ComposedResource) {
	s.Helper()
	key := s.instanceKey(name)
	s.must(s.instances.Create(s.ctx, s.parse(fmt.Sprintf(
		"{apiVersion: example.org/v1, kind: Database, metadata: {name: %s, namespace: NS, labels: {%s}, annotations: {kcp.io/cluster: %s}}, spec: {%s}}",
		key.Name, labels, key.Cluster, spec))))
	stored, err := s.instances.Get(s.ctx, key)
	s.must(err)
	next, err := withStatus(stored, &struct {
		Composition v1alpha1.Composition `json:"composition"`
	}{v1alpha1.Composition{Resources: children}})
	s.must(err)
	_, err = s.instances.Record(s.ctx, stored, next)
	s.must(err)
}

func (s *setup) edit(name string, value any, path ...string) {
	s.Helper()
	stored, err := s.instances.Get(s.ctx, s.instanceKey(name))
	s.must(err)
	s.must(unstructured.SetNestedField(stored.Object, value, path...))
	_, err = s.instances.Update(s.ctx, stored)
	s.must(err)
}

// try creates the Operation "op". Without steps in the spec, it has one.
func (s *setup) try(ctx context.Context, spec string) error {
	if !strings.Contains(spec, "steps:") {
		spec = "steps: [{name: one, function: f}], " + spec
	}
	object := s.parse(fmt.Sprintf("{apiVersion: %s, kind: Operation, metadata: {name: op}, spec: {%s}}", v1alpha1.GroupVersion, spec))
	_, err := s.rest.Create(ctx, object, nil, &metav1.CreateOptions{})
	return err
}

func (s *setup) create(spec string) {
	s.Helper()
	s.must(s.try(s.ctx, spec))
}

func (s *setup) update(change func(*unstructured.Unstructured)) error {
	_, _, err := s.rest.Update(s.ctx, "op", rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		object := registry.AsObject(old).DeepCopy()
		change(object)
		return object, nil
	}), nil, nil, false, &metav1.UpdateOptions{})
	return err
}

func (s *setup) set(value any, path ...string) {
	s.Helper()
	s.must(s.update(func(op *unstructured.Unstructured) { s.must(unstructured.SetNestedField(op.Object, value, path...)) }))
}

func (s *setup) ask(value string) error {
	s.clock.SetTime(s.clock.Now().Add(time.Microsecond)) // it orders the runs of one second
	return s.update(func(op *unstructured.Unstructured) { v1alpha1.Annotate(op, v1alpha1.AnnotationRun, value) })
}

// run asks for a run, and returns it when it has finished.
func (s *setup) run(request v1alpha1.RunRequest) (run *storedRun) {
	s.Helper()
	request.ID = rand.String(8)
	s.must(s.ask(request.String()))
	name := s.operation().RequestedRun(request.String())
	s.await("true", func() string {
		var err error
		run, err = s.controller.runs.get(s.ctx, provider, name)
		s.must(err)
		return fmt.Sprint(run.Status.State.IsFinished())
	})
	return run
}

func (s *setup) remove(options metav1.DeleteOptions) {
	s.Helper()
	_, _, err := s.rest.Delete(s.ctx, "op", nil, &options)
	s.must(err)
}

// operation is nil if it is gone.
func (s *setup) operation() *v1alpha1.Operation {
	stored, err := s.controller.operations.Records.Get(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: "op"})
	if apierrors.IsNotFound(err) {
		return nil
	}
	s.must(err)
	op, err := v1alpha1.Decode[v1alpha1.Operation](stored)
	s.must(err)
	return op
}

// setClock also makes the followers look at it.
func (s *setup) setClock(to time.Time) {
	s.clock.SetTime(to)
	s.set(rand.String(8), "metadata", "labels", "poke")
}

// awaitPass waits until a follower has seen what was stored before, by a change of the spec that has no other effect.
func (s *setup) awaitPass() {
	s.Helper()
	s.set(int64(s.operation().Spec.FailedRunsHistoryLimit%2+29), "spec", "failedRunsHistoryLimit")
	s.await("true", func() string { op := s.operation(); return fmt.Sprint(op.Status.ObservedGeneration == op.Generation) })
}

func (s *setup) awaitCondition(condition, reason string) {
	s.Helper()
	s.await(reason, func() string {
		for _, has := range s.operation().Status.Conditions {
			if has.Type == condition {
				return has.Reason
			}
		}
		return ""
	})
}

// runs are all stored ones, oldest first.
func (s *setup) runs() (runs []*v1alpha1.OperationRun) {
	stored, err := s.controller.runs.records.List(s.ctx)
	s.must(err)
	for i := range stored {
		run, err := runOf(&stored[i])
		s.must(err)
		runs = append(runs, run.OperationRun)
	}
	slices.SortFunc(runs, byAge)
	return runs
}

// states describes all runs, in any order.
func (s *setup) states() string {
	var all []string
	for _, run := range s.runs() {
		state := string(run.Status.State)
		if run.Spec.Instance != nil {
			state = run.Spec.Instance.Name + ":" + state
		}
		all = append(all, state)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (s *setup) await(want string, get func() string) {
	s.Helper()
	var got string
	err := poll.Within(time.Minute).Until(s.ctx, func() error {
		got = get()
		return poll.Want(got == want, got)
	})
	if err != nil {
		s.Fatalf("got %q, want %q\noperation: %s\nruns: %s", got, want, asJSON(s.operation()), asJSON(s.runs()))
	}
}

// withStatus returns a copy of an object with another status.
func withStatus[T any](object *unstructured.Unstructured, status *T) (_ *unstructured.Unstructured, err error) {
	next := object.DeepCopy()
	next.Object["status"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(status)
	return next, err
}

func asJSON(value any) string {
	data, _ := json.Marshal(value)
	return string(data)
}

func (s *setup) equal(got, want any) {
	s.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		s.Fatalf("-want +got:\n%s\nruns: %s", diff, asJSON(s.runs()))
	}
}

func (s *setup) contains(text string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(text, s.expand(part)) {
			s.Errorf("%q is missing in: %s", part, text)
		}
	}
}

func (s *setup) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
