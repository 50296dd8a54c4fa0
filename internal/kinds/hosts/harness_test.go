package hosts

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/hosts/moves"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const providerCluster logicalcluster.Name = "provider"

var (
	hostKey = v1alpha1.HostKey{Cluster: providerCluster, Name: "eu"}
	stores  = v1alpha1.ExportKey{Cluster: providerCluster, Name: "stores.example.org"}
)

const storeCRD = `
metadata: {name: stores.example.org}
spec:
  group: example.org
  scope: Cluster
  names: {kind: Store, plural: stores}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, properties: {status: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}`

// setup has the Host "eu" on a real etcd. No controller runs, and no cluster is called.
type setup struct {
	*testing.T
	*Controller
	ctx       context.Context
	storage   *kinds.REST[v1alpha1.Host]
	instances *registry.Records
}

func start(t *testing.T) *setup {
	t.Parallel()
	s := &setup{T: t, ctx: genericapirequest.WithNamespace(etcd.WithCluster(t.Context(), providerCluster), "")}
	member, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	s.must(err)
	t.Cleanup(member.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: member.Client()})
	s.must(err)
	t.Cleanup(backend.Close)
	open := func(definition *apiextensionsv1.CustomResourceDefinition, err error) *kind.Store {
		s.must(err)
		of, err := kind.New(definition)
		s.must(err)
		store, err := kind.NewStore(of, kind.StoreOptions{Backend: backend, ExportCluster: "home", Allowed: []string{v1alpha1.AnnotationForceDelete, v1alpha1.AnnotationMove}})
		s.must(err)
		t.Cleanup(store.Destroy)
		s.must(store.WaitReady(t.Context()))
		return store
	}

	program := &engine.Program{Blueprint: "stores", Export: stores, CRD: &apiextensionsv1.CustomResourceDefinition{}}
	store, catalog := open(program.CRD, yaml.Unmarshal([]byte(storeCRD), program.CRD)), &registry.Catalog{}
	s.instances = registry.NewRecords(stores, store, &registry.Locks{})
	catalog.Set(&registry.Served{Export: stores, Kind: store.Kind, Records: s.instances, Program: program, Programs: registry.NewPrograms(program, nil, nil)})
	catalog.MarkSynced()

	s.Controller = New(Config{Runtime: &kinds.Runtime{}, GivenUp: backend.Values("given-up")})
	s.Mover = &moves.Mover{Catalog: catalog}
	s.storage = s.Open(t.Context(), open(manifests.Definition(manifests.HostCRD)), &Users{
		Catalog: catalog, Orphans: orphan.NewLedger(),
		Blueprints: registry.NewRecords(v1alpha1.ExportKey{}, open(manifests.Definition(manifests.BlueprintCRD)), &registry.Locks{}),
		Functions:  kinds.NewObjects[v1alpha1.Function](s.Runtime, open(manifests.Definition(manifests.FunctionCRD))),
		Operations: kinds.NewObjects[v1alpha1.Operation](s.Runtime, open(manifests.Definition(manifests.OperationCRD))),
	})
	s.add(s.objects.Records, "Host", hostKey.Name, "identity: first, kubeconfigSecretRef: {namespace: default, name: eu, key: kubeconfig}")
	return s
}

func (s *setup) parse(format string, args ...any) *unstructured.Unstructured {
	s.Helper()
	object := &unstructured.Unstructured{}
	s.must(yaml.Unmarshal(fmt.Appendf(nil, format, args...), object))
	return object
}

// add stores an object of the provider without admission.
func (s *setup) add(to *registry.Records, of, name, spec string) {
	s.Helper()
	s.must(to.Create(s.ctx, s.parse("{apiVersion: %s, kind: %s, metadata: {name: %s, annotations: {kcp.io/cluster: %s}}, spec: {%s}}",
		v1alpha1.GroupVersion, of, name, providerCluster, spec)))
}

// place stores an instance with a child on a Host.
func (s *setup) place(name, host string, unfinished *v1alpha1.Move) v1alpha1.InstanceKey {
	s.Helper()
	key := v1alpha1.InstanceKey{Export: stores, Cluster: "consumer", Name: name}
	s.must(s.instances.Create(s.ctx, s.parse("{apiVersion: example.org/v1, kind: Store, metadata: {name: %s, annotations: {kcp.io/cluster: consumer}}}", name)))
	stored, err := s.instances.Get(s.ctx, key)
	s.must(err)
	next := stored.DeepCopy()
	s.must(engine.SetComposition(next, v1alpha1.Composition{
		Host: host, Move: unfinished, Resources: []v1alpha1.ComposedResource{{Target: v1alpha1.TargetHost, Name: "volume"}},
	}))
	_, err = s.instances.Record(s.ctx, stored, next)
	s.must(err)
	return key
}

func (s *setup) update(change func(*unstructured.Unstructured)) error {
	s.Helper()
	stored, err := s.objects.Records.Get(s.ctx, kinds.Key(hostKey).Record())
	s.must(err)
	change(stored)
	_, _, err = s.storage.Update(s.ctx, hostKey.Name, rest.DefaultUpdatedObjectInfo(stored), nil, nil, false, &metav1.UpdateOptions{})
	return err
}

func (s *setup) remove(dryRun ...string) error {
	_, _, err := s.storage.Delete(s.ctx, hostKey.Name, nil, &metav1.DeleteOptions{DryRun: dryRun})
	return err
}

func (s *setup) rejects(err error, is func(error) bool, parts ...string) {
	s.Helper()
	if !is(err) {
		s.Fatalf("got %v, want a rejection with %q", err, parts)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			s.Errorf("%q is missing in: %v", part, err)
		}
	}
}

func (s *setup) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
