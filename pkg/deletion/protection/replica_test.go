package protection_test

import (
	"context"
	"fmt"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

const consumer logicalcluster.Name = "consumer"

var (
	databases = v1alpha1.ExportKey{Cluster: "provider", Name: "databases.example.org"}
	apps      = v1alpha1.ExportKey{Cluster: "provider", Name: "apps.example.org"}
)

func kindOf(export v1alpha1.ExportKey) string {
	singular := strings.TrimSuffix(export.Name, "s.example.org")
	return strings.ToUpper(singular[:1]) + singular[1:]
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var eventually = poll.Within(time.Minute).Holds

// work is what one request has read. Its context carries it.
type work struct{ etcdReads, etcdKeys, lists, instances int }

type workKey struct{}

type countingKV struct{ clientv3.KV }

func (c countingKV) Get(ctx context.Context, key string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	response, err := c.KV.Get(ctx, key, options...)
	if done, ok := ctx.Value(workKey{}).(*work); ok && err == nil {
		done.etcdReads++
		done.etcdKeys += len(response.Kvs)
	}
	return response, err
}

type countingStorage struct{ protection.Storage }

func (c countingStorage) List(ctx context.Context, collection protection.Collection) ([]unstructured.Unstructured, error) {
	found, err := c.Storage.List(ctx, collection)
	if done, ok := ctx.Value(workKey{}).(*work); ok {
		done.lists++
		done.instances += len(found)
	}
	return found, err
}

// stallingWatcher passes on etcd's events, except for watches of stalled keys.
type stallingWatcher struct {
	clientv3.Watcher
	stalled sync.Map
}

func (w *stallingWatcher) Watch(ctx context.Context, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	in, out := w.Watcher.Watch(ctx, key, options...), make(chan clientv3.WatchResponse)
	go func() {
		defer close(out)
		for response := range in {
			if _, stalled := w.stalled.Load(key); stalled {
				continue
			}
			select {
			case out <- response:
			case <-ctx.Done():
			}
		}
	}()
	return out
}

// workspaces stands for kcp: they have bound the provider's exports, and their namespaces stay.
type workspaces struct {
	instance.Namespaces
	usages []v1alpha1.Usage
}

func (w *workspaces) IsEnding(context.Context, v1alpha1.InstanceKey) bool { return false }

func (w *workspaces) SeenBound(export v1alpha1.ExportKey, _ logicalcluster.Name) bool {
	return export.Cluster == apps.Cluster
}

func (w *workspaces) EachUsage(_ context.Context, _, _ logicalcluster.Name, visit func(v1alpha1.Usage)) error {
	for _, usage := range w.usages {
		visit(usage)
	}
	return nil
}

// replica is the storage of one krop, on a real etcd.
type replica struct {
	t       *testing.T
	backend *etcd.Backend
	watcher *stallingWatcher
	catalog *registry.Catalog
	builder *instance.Builder
	kcp     workspaces
	warned  []string // by the last request
}

// AddWarning implements warning.Recorder.
func (r *replica) AddWarning(_, text string) { r.warned = append(r.warned, text) }

func newEtcd(t *testing.T) (url string) { return etcdtest.URL(etcdtest.Run(t)) }

// newReplica serves blueprints and the exports. Its index does not run yet.
func newReplica(t *testing.T, url string, exports ...v1alpha1.ExportKey) *replica {
	t.Helper()
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: etcd.ClientConfig{Endpoints: []string{url}}})
	must(t, err)
	t.Cleanup(backend.Close)
	client := backend.Client()
	r := &replica{t: t, backend: backend, watcher: &stallingWatcher{Watcher: client.Watcher}}
	etcdtest.Intercept(client, countingKV{client.KV}, r.watcher)
	r.catalog = &registry.Catalog{Index: protection.NewIndex(backend)}
	r.builder = &instance.Builder{
		NewStore: r.newStore, Catalog: r.catalog, Namespaces: &r.kcp, Locks: &registry.Locks{},
		Uses: protection.NewFinder(countingStorage{r.catalog.Instances()}, &r.kcp).Users,
	}
	r.serveBlueprints()
	for _, export := range exports {
		r.serve(export)
	}
	r.catalog.MarkListed()
	r.catalog.MarkSynced()
	return r
}

func (r *replica) runIndex() {
	var running sync.WaitGroup
	running.Go(func() { r.catalog.Index.Run(r.t.Context()) })
	r.t.Cleanup(running.Wait)
	eventually(r.t, "the index is loaded", func() bool { _, loaded := r.catalog.Index.Cached(consumer); return loaded })
}

func (r *replica) newStore(of *kind.Kind, export v1alpha1.ExportKey) (*kind.Store, error) {
	store, err := kind.NewStore(of, kind.StoreOptions{Backend: r.backend, ExportCluster: export.Cluster})
	if err == nil {
		r.t.Cleanup(store.Destroy)
	}
	return store, err
}

func (r *replica) serveBlueprints() {
	definition, err := manifests.Blueprint()
	must(r.t, err)
	of, err := kind.New(definition)
	must(r.t, err)
	home := v1alpha1.ExportKey{Cluster: "home", Name: definition.Name}
	store, err := r.newStore(of, home)
	must(r.t, err)
	r.catalog.Set(&registry.Served{Export: home, Kind: of, Records: registry.NewRecords(home, store, r.builder.Locks)})
}

func (r *replica) serve(export v1alpha1.ExportKey) {
	resource, name := schema.ParseGroupResource(export.Name), kindOf(export)
	definition := &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{Name: export.Name}, Spec: apiextensionsv1.CustomResourceDefinitionSpec{
		Group: resource.Group, Scope: apiextensionsv1.NamespaceScoped,
		Names: apiextensionsv1.CustomResourceDefinitionNames{Plural: resource.Resource, Singular: strings.ToLower(name), Kind: name, ListKind: name + "List"},
		Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
			Name: "v1", Served: true, Storage: true,
			Schema:       &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: ptr.To(true)}},
			Subresources: &apiextensionsv1.CustomResourceSubresources{Status: &apiextensionsv1.CustomResourceSubresourceStatus{}},
		}},
	}}
	program := &engine.Program{Blueprint: resource.Resource, Export: export, CRD: definition}
	if export.Name == apps.Name {
		program.Nodes = []engine.Node{{ID: "database", GVR: schema.ParseGroupResource(databases.Name).WithVersion("v1")}}
	}
	if strings.HasPrefix(export.Name, "api") {
		program.Nodes = []engine.Node{{ID: "c", Target: v1alpha1.TargetHost, Isolated: true, GVR: schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}}}
	}
	programs := registry.NewPrograms(program, nil, nil)
	served, err := r.builder.Build(r.t.Context(), programs, nil)
	must(r.t, err)
	r.catalog.Set(served)
}

func rootOf(export v1alpha1.ExportKey) string {
	return etcd.DefaultPrefix + etcd.Keys{ExportCluster: export.Cluster, GroupResource: schema.ParseGroupResource(export.Name)}.Prefix()
}

func keyOf(export v1alpha1.ExportKey, cluster logicalcluster.Name, name string) string {
	return path.Join(rootOf(export), cluster.String(), "default", name)
}

func (r *replica) write(operations ...clientv3.Op) {
	_, err := r.backend.Client().Txn(r.t.Context()).Then(operations...).Commit()
	must(r.t, err)
}

// put stores an instance with these fields in status.composition. Its UID is its name.
func put(export v1alpha1.ExportKey, cluster logicalcluster.Name, name, composition string) clientv3.Op {
	return clientv3.OpPut(keyOf(export, cluster, name), fmt.Sprintf(
		`{"apiVersion": "example.org/v1", "kind": %q, "metadata": {"namespace": "default", "name": %q, "uid": %[2]q}, "status": {"composition": {%s}}}`,
		kindOf(export), name, composition))
}

// tryDelete is a user's dry run.
func (r *replica) tryDelete(export v1alpha1.ExportKey, cluster logicalcluster.Name, name string) (work, error) {
	var done work
	ctx := genericapirequest.WithNamespace(etcd.WithCluster(context.WithValue(r.t.Context(), workKey{}, &done), cluster), "default")
	ctx, r.warned = warning.WithWarningRecorder(ctx, r), nil
	served := r.catalog.Storage(export)
	deleter := served.Storage[served.Kind.GVR().Resource].(rest.GracefulDeleter)
	_, _, err := deleter.Delete(ctx, name, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}})
	return done, err
}
