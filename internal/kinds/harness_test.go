package kinds_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/endpoints/request"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/poll"
)

const workspace logicalcluster.Name = "provider"

const definition = `
metadata: {name: greetings.example.org}
spec:
  group: example.org
  scope: Cluster
  names: {kind: Greeting, listKind: GreetingList, singular: greeting, plural: greetings}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, properties: {to: {type: string}}}
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}`

// providers stands in for kcp, to force its answers.
type providers struct {
	ending, left, hangs atomic.Bool
	questions           atomic.Int32
}

func (p *providers) IsEnding(context.Context, logicalcluster.Name) bool { return p.ending.Load() }

func (p *providers) HasLeft(ctx context.Context, _ logicalcluster.Name) bool {
	if p.questions.Add(1); p.hangs.Load() {
		<-ctx.Done()
		return false
	}
	return p.left.Load()
}

// server stores Greetings in a real etcd.
type server struct {
	*testing.T
	sync.WaitGroup
	ctx     context.Context
	runtime *kinds.Runtime
	store   *kind.Store
	storage *kinds.REST[Greeting]
}

func newServer(t *testing.T) *server {
	t.Parallel()
	s := &server{T: t, ctx: request.WithNamespace(etcd.WithCluster(t.Context(), workspace), ""), runtime: &kinds.Runtime{Providers: &providers{}}}
	member, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	s.must(err)
	t.Cleanup(member.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: member.Client()})
	s.must(err)
	t.Cleanup(backend.Close)
	crd := &apiextensionsv1.CustomResourceDefinition{}
	s.must(yaml.UnmarshalStrict([]byte(definition), crd))
	of, err := kind.New(crd)
	s.must(err)
	s.store, err = kind.NewStore(of, kind.StoreOptions{Backend: backend, ExportCluster: "home", Allowed: []string{v1alpha1.AnnotationForceDelete}})
	s.must(err)
	t.Cleanup(s.store.Destroy)
	t.Cleanup(s.Wait)
	s.must(s.store.WaitReady(t.Context()))
	return s
}

// create names the Greeting after whom it greets.
func (s *server) create(to string, metadata ...string) error {
	object := &unstructured.Unstructured{}
	s.must(yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: example.org/v1, kind: Greeting, spec: {to: %s}, metadata: {name: %[1]s, %s}}", to, strings.Join(metadata, ", ")), object))
	_, err := s.storage.Create(s.ctx, object, nil, &metav1.CreateOptions{})
	return err
}

func (s *server) await(name, text string) {
	s.Helper()
	poll.Within(time.Minute).Contains(s.T, text, func() string { return fmt.Sprint(s.storage.Get(s.ctx, name, &metav1.GetOptions{})) })
}

func (s *server) rejects(err error, is func(error) bool) {
	s.Helper()
	if !is(err) {
		s.Fatalf("got %v, want another error", err)
	}
}

func (s *server) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
