package functions

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/authentication/user"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
	"go.opendefense.cloud/krop/test/poll"
)

const provider logicalcluster.Name = "provider"

// setup has the kind on a real etcd, and a gRPC server on loopback. It stands in for kcp and for the images, to force their failures.
type setup struct {
	plane.Plane
	*testing.T
	ctx        context.Context
	rest       *kinds.REST[v1alpha1.Function]
	controller *Controller
	server     *grpc.Server
	address    string

	// secret is what reading any Secret gives: an object or an error.
	secret                             atomic.Pointer[any]
	ending, left, hostDown, podsEnding atomic.Bool
	running                            sync.Map // the names of the Functions whose images run
	warnings                           string
}

func start(t *testing.T, change func(*Config)) *setup {
	t.Parallel()
	s := &setup{T: t, server: grpc.NewServer()}
	s.ctx = warning.WithWarningRecorder(genericapirequest.WithNamespace(etcd.WithCluster(t.Context(), provider), ""), s)
	s.setSecret(apierrors.NewNotFound(corev1.Resource("secrets"), "client"))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	go func() { _ = s.server.Serve(listener) }()
	t.Cleanup(s.server.Stop)
	s.address = listener.Addr().String()

	allowed, err := dialer.Parse([]string{s.address})
	s.must(err)
	config := Config{
		Planes: s, Allowed: allowed, AllowedPlaintext: allowed, Images: s,
		Runtime: &kinds.Runtime{Providers: s, GracePeriod: time.Hour, Limits: budget.Limits{budget.FunctionSeconds: 60}},
	}
	if change != nil {
		change(&config)
	}
	s.open(config)
	return s
}

func (s *setup) open(config Config) {
	server, err := etcd.Start(s.Context(), etcd.EmbeddedConfig{DataDir: s.TempDir(), UnsafeNoFsync: true})
	s.must(err)
	s.Cleanup(server.Stop)
	backend, err := etcd.Connect(s.Context(), etcd.BackendConfig{Client: server.Client()})
	s.must(err)
	s.Cleanup(backend.Close)
	open := func(manifest string) (*kind.Store, *registry.Records) {
		definition, err := manifests.Definition(manifest)
		s.must(err)
		of, err := kind.New(definition)
		s.must(err)
		store, err := kind.NewStore(of, kind.StoreOptions{Backend: backend, ExportCluster: "home", Allowed: []string{v1alpha1.AnnotationForceDelete}})
		s.must(err)
		s.Cleanup(store.Destroy)
		s.must(store.WaitReady(s.Context()))
		return store, registry.NewRecords(v1alpha1.ExportKey{Cluster: "home"}, store, &registry.Locks{})
	}
	store, _ := open(manifests.FunctionCRD)
	var users Users
	_, users.Blueprints = open(manifests.BlueprintCRD)
	_, users.Revisions = open(manifests.RevisionCRD)
	_, users.Operations = open(manifests.OperationCRD)

	s.controller = New(config)
	s.rest = s.controller.Open(s.Context(), store, users)
	var running sync.WaitGroup
	running.Go(func() { _ = s.controller.Run(s.Context()) })
	s.Cleanup(running.Wait)
}

func (s *setup) AddWarning(_, text string) { s.warnings += text + "\n" }

func (s *setup) IsEnding(context.Context, logicalcluster.Name) bool { return s.ending.Load() }
func (s *setup) HasLeft(context.Context, logicalcluster.Name) bool  { return s.left.Load() }

func (s *setup) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return s, nil
}

func (s *setup) setSecret(objectOrError any) { s.secret.Store(&objectOrError) }

func (s *setup) Get(context.Context, plane.Object) (*unstructured.Unstructured, error) {
	secret := *s.secret.Load()
	err, _ := secret.(error)
	return registry.AsObject(secret), err
}

func (s *setup) DeniedTo(_ context.Context, who user.Info, _ v1alpha1.ExportKey, rights []plane.Right) ([]plane.Right, error) {
	if who.GetName() == "admin" {
		return nil, nil
	}
	return rights, nil
}

func (s *setup) Admit(context.Context, *v1alpha1.Function) error { return nil }

func (s *setup) Ensure(_ context.Context, f *v1alpha1.Function) error {
	s.running.Store(f.Name, true)
	return nil
}

func (s *setup) Endpoint(context.Context, *v1alpha1.Function) (functionclient.Endpoint, error) {
	return functionclient.Endpoint{Address: s.address, Plaintext: true}, nil
}

func (s *setup) Remove(_ context.Context, f *v1alpha1.Function) error {
	if s.hostDown.Load() {
		return &functionclient.Problem{Reason: v1alpha1.ReasonHostUnreachable, Message: "the host is down"}
	}
	if s.podsEnding.Load() {
		return &functionclient.Problem{Reason: v1alpha1.ReasonPodsNotReady, Message: "its pods are ending"}
	}
	s.running.Delete(f.Name)
	return nil
}

func (s *setup) object(kind, name, spec string) *unstructured.Unstructured {
	s.Helper()
	object := &unstructured.Unstructured{}
	s.must(yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: %s, annotations: {%s: %s}}, spec: {%s}}",
		v1alpha1.GroupVersion, kind, name, v1alpha1.AnnotationCluster, provider, strings.ReplaceAll(spec, "ADDRESS", `"`+s.address+`"`)), object))
	return object
}

func (s *setup) create(name, spec string) error {
	s.warnings = ""
	_, err := s.rest.Create(s.ctx, s.object("Function", name, spec), nil, &metav1.CreateOptions{})
	return err
}

// update repeats itself if the controller has written the status meanwhile.
func (s *setup) update(name string, change func(*unstructured.Unstructured)) error {
	for {
		stored, err := s.controller.objects.Records.Get(s.ctx, kinds.Key(keyNamed(name)).Record())
		s.must(err)
		change(stored)
		if _, _, err = s.rest.Update(s.ctx, name, rest.DefaultUpdatedObjectInfo(stored), nil, nil, false, &metav1.UpdateOptions{}); !apierrors.IsConflict(err) {
			return err
		}
	}
}

func force(object *unstructured.Unstructured) {
	v1alpha1.Annotate(object, v1alpha1.AnnotationForceDelete, "true")
}

func (s *setup) remove(name string) error {
	_, _, err := s.rest.Delete(s.ctx, name, nil, &metav1.DeleteOptions{})
	return err
}

func keyNamed(name string) v1alpha1.FunctionKey {
	return v1alpha1.FunctionKey{Cluster: provider, Name: name}
}

// describe has what is stored of a Function, whether its image runs, and what a call would get.
func (s *setup) describe(name string) string {
	f, err := s.controller.objects.Get(s.ctx, kinds.Key(keyNamed(name)))
	_, runs := s.running.Load(name)
	_, problem := s.controller.Connection(s.ctx, keyNamed(name))
	if err != nil {
		return fmt.Sprintf("%v, runs: %t, calls: %v", err, runs, problem)
	}
	return fmt.Sprintf("%v, lost: %t, runs: %t, calls: %v", f.Status.Conditions, f.Status.ProviderLostAt != nil, runs, problem)
}

// await makes the reconciler look again until the description has all parts.
func (s *setup) await(name string, parts ...string) {
	s.Helper()
	poll.Within(time.Minute).Succeeds(s.T, func() error {
		s.controller.loops.Follow(kinds.Key(keyNamed(name)))
		return lacks(s.describe(name), parts...)
	})
}

func lacks(text string, parts ...string) (err error) {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			err = errors.Join(err, fmt.Errorf("%q is missing in: %s", part, text))
		}
	}
	return err
}

func (s *setup) rejects(err error, is func(error) bool, parts ...string) {
	s.Helper()
	if !is(err) {
		s.Fatalf("got %v, want a rejection with %q", err, parts)
	}
	s.must(lacks(err.Error(), parts...))
}

func (s *setup) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *setup) OnHost(v1alpha1.HostKey) plane.Planes { return s }
