package footprint_test

import (
	"context"
	"crypto/aes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage/value"
	aestransformer "k8s.io/apiserver/pkg/storage/value/encrypt/aes"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// An object with largeMaps small maps takes about 100 KB, so fitting of them fill the budget.
const largeMaps, fitting, perWorkspace = 250, 4, 450_000

func TestParallelCreatesFillTheBudgetExactly(t *testing.T) {
	r := startReplica(t, startEtcd(t), "provider")
	var creating sync.WaitGroup
	var created atomic.Int64
	for i := range 50 {
		creating.Go(func() {
			if err := r.create(fmt.Sprint("w", i)); err == nil {
				created.Add(1)
			} else {
				wantFull(t, "a create", err)
			}
		})
	}
	creating.Wait()
	if created.Load() != fitting {
		t.Errorf("%d were created, want %d", created.Load(), fitting)
	}
	r.ctx = etcd.WithCluster(r.ctx, "neighbour")
	r.fill(t)
}

func TestDryRunsAndFailedWritesTakeNoRoom(t *testing.T) {
	r := startReplica(t, startEtcd(t), "provider")
	must(t, r.createWith("small", 0))
	for i := range fitting {
		must(t, r.create(fmt.Sprint("dry", i), metav1.DryRunAll))
		if err := r.create("small"); !apierrors.IsAlreadyExists(err) {
			t.Fatal(err)
		}
	}
	r.fill(t)
	wantFull(t, "a dry run", r.create("more", metav1.DryRunAll))
}

func TestReplicasCountAPIsThatTheyDoNotServe(t *testing.T) {
	backend := startEtcd(t)
	first, second := startReplica(t, backend, "provider"), startReplica(t, backend, "other")
	must(t, second.create("loaded", metav1.DryRunAll))
	first.fill(t)
	wantFull(t, "right after a start", startReplica(t, backend, "third").create("more"))
	// This is so much of the budget that the replica waits for all events, however few it has seen.
	wantFull(t, "at another replica", second.createWith("more", largeMaps*41/10))

	_, _, err := first.store.Main.Delete(first.ctx, "w0", rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
	must(t, err)
	_, err = backend.Client().KV.Put(t.Context(), "outside", "")
	must(t, err)
	must(t, second.create("more"))
	wantFull(t, "after the room was used", second.create("even-more"))
}

func TestAWorkspaceBeyondItsBudgetStaysManageable(t *testing.T) {
	r := startReplica(t, startEtcd(t), "provider")
	r.fill(t)
	stored := r.get(t)
	next := stored.DeepCopy()
	next.Object["status"] = content(2 * largeMaps)
	_, err := r.store.UpdateStatus(r.ctx, stored, next)
	must(t, err)
	wantFull(t, "after a status has grown", r.createWith("small", 0))
	wantFull(t, "a larger spec", r.edit(t, resize(largeMaps+1)))
	wantFull(t, "a note", r.edit(t, annotate("note", "text")))
	wantFull(t, "data in a control", r.edit(t, annotate(v1alpha1.AnnotationTakeBack, strings.Repeat("x", 20_000))))

	for _, key := range append(v1alpha1.OwnAnnotations(), "crossplane.io/paused", "kro.run/reconcile") {
		must(t, r.edit(t, annotate(key, "true")))
	}
	must(t, r.edit(t, resize(largeMaps-1)))
	must(t, r.edit(t, addFinalizer))
	for i := 0; i < 200 && err == nil; i++ {
		err = r.edit(t, addFinalizer)
	}
	wantFull(t, "ever more finalizers", err)

	_, _, err = r.store.Main.Delete(r.ctx, "w0", rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
	must(t, err)
	must(t, r.edit(t, func(o *unstructured.Unstructured) { o.SetFinalizers(nil) }))
	must(t, r.create("w0"))
}

func TestOnlyTheAuthorsFieldsOfAStatusNeedRoom(t *testing.T) {
	r := startReplica(t, startEtcd(t), "provider")
	r.fill(t)
	records := registry.NewRecords(v1alpha1.ExportKey{}, r.store, nil)
	record := func(field string, maps int) error {
		stored := r.get(t)
		next := stored.DeepCopy()
		must(t, unstructured.SetNestedMap(next.Object, content(maps), "status", field))
		_, err := records.RecordIfRoom(t.Context(), stored, next)
		return err
	}
	refuses := func(what string, err error, why string) {
		t.Helper()
		if refusal, _ := errors.AsType[budget.Refusal](err); !strings.Contains(string(refusal), why) {
			t.Errorf("%s: got %v, want %q", what, err, why)
		}
	}
	refuses("a large field", record("hosts", largeMaps), "--max-memory-per-workspace")
	must(t, record("composition", largeMaps))
	must(t, record("hosts", 5))
	refuses("beyond the allowance", record("hosts", 30), "--max-memory-per-workspace")
	must(t, record("hosts", 1))

	must(t, record("composition", 0))
	_, _, err := r.store.Main.Delete(r.ctx, "w1", rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
	must(t, err)
	r.heap.Used.Store(1400 << 20)
	refuses("with short memory", record("hosts", largeMaps), "memory limit")
	r.heap.Used.Store(0)
	must(t, record("hosts", largeMaps))
	wantFull(t, "after the status has taken the room", r.create("w1"))
}

func TestAFullConsumerGetsNoNestedInstance(t *testing.T) {
	r := startReplica(t, startEtcd(t), "provider")
	must(t, r.createWith("parent", 0))
	r.ctx = etcd.WithCluster(r.ctx, "provider")
	nested := func(name, parent string, dryRun ...string) error {
		object := &unstructured.Unstructured{Object: map[string]any{"spec": content(largeMaps)}}
		object.SetGroupVersionKind(r.store.Kind.GVK())
		object.SetName(name)
		v1alpha1.Annotate(object, v1alpha1.AnnotationInstance, "provider/widgets.example.org|consumer|default/"+parent)
		_, err := r.mutation().Create(r.ctx, object, nil, &metav1.CreateOptions{DryRun: dryRun})
		return err
	}
	for i := range fitting {
		must(t, nested(fmt.Sprint("nested", i), "parent"))
	}
	for _, err := range []error{nested("more", "parent"), nested("more", "not-stored-yet", metav1.DryRunAll)} {
		wantFull(t, "a nested instance", err)
		if !apierrors.HasStatusCause(err, budget.CauseFull) || strings.Contains(fmt.Sprint(err), "KiB") {
			t.Errorf("got %v, want the cause, and no amounts of the consumer", err)
		}
	}
	r.fill(t) // the provider's own room is untouched
}

func TestShortMemoryPutsOffOnlyGrowth(t *testing.T) {
	r := startReplica(t, startEtcd(t), "provider")
	r.heap.Garbage.Store(1400 << 20)
	if err := r.create("w0"); !apierrors.IsTooManyRequests(err) {
		t.Errorf("after a burst: %v", err)
	}
	must(t, r.create("w0"))

	r.heap.Used.Store(1400 << 20)
	for _, err := range []error{r.create("w1"), r.edit(t, resize(largeMaps+1))} {
		if _, retries := apierrors.SuggestsClientDelay(err); !retries {
			t.Errorf("growth: %v", err)
		}
	}
	must(t, r.edit(t, annotate(v1alpha1.AnnotationPaused, "true")))
	must(t, r.edit(t, resize(1)))
}

type encryption struct{}

func (encryption) TransformerForResource(schema.GroupResource) value.Transformer {
	block, _ := aes.NewCipher(make([]byte, aes.BlockSize)) // fails only for a key of another length
	return aestransformer.NewCBCTransformer(block)
}

func startEtcd(t *testing.T) *etcd.Backend {
	t.Helper()
	server, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	must(t, err)
	t.Cleanup(server.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: server.Client(), Encryption: encryption{}})
	must(t, err)
	t.Cleanup(backend.Close)
	return backend
}

const definition = `
metadata: {name: widgets.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}`

// replica has a budget of its own, and serves the API of one provider.
type replica struct {
	ctx   context.Context
	store *kind.Store
	heap  footprint.Heap
}

func startReplica(t *testing.T, backend *etcd.Backend, provider logicalcluster.Name) *replica {
	t.Helper()
	crd := &apiextensionsv1.CustomResourceDefinition{}
	must(t, yaml.Unmarshal([]byte(definition), crd))
	of, err := kind.New(crd)
	must(t, err)
	r := &replica{ctx: request.WithNamespace(etcd.WithCluster(t.Context(), "consumer"), "default")}
	r.store, err = kind.NewStore(of, kind.StoreOptions{Backend: backend, ExportCluster: provider, Allowed: append(v1alpha1.OwnAnnotations(), v1alpha1.AnnotationInstance)})
	must(t, err)
	t.Cleanup(r.store.Destroy)
	must(t, r.store.WaitReady(t.Context()))
	budget := footprint.NewWithHeap(footprint.Config{Backend: backend, Encryption: encryption{}, PerWorkspace: perWorkspace}, &r.heap)
	budget.Cover(r.store.Main)
	var running sync.WaitGroup
	running.Go(func() { budget.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return r
}

func (r *replica) mutation() *registry.Mutation {
	return &registry.Mutation{Store: r.store.Main, Mutate: func(_ context.Context, _, _ *unstructured.Unstructured) error { return nil }}
}

func (r *replica) create(name string, dryRun ...string) error {
	return r.createWith(name, largeMaps, dryRun...)
}

func (r *replica) createWith(name string, maps int, dryRun ...string) error {
	object := &unstructured.Unstructured{Object: map[string]any{"spec": content(maps)}}
	object.SetGroupVersionKind(r.store.Kind.GVK())
	object.SetName(name)
	_, err := r.mutation().Create(r.ctx, object, nil, &metav1.CreateOptions{DryRun: dryRun})
	return err
}

func (r *replica) fill(t *testing.T) {
	t.Helper()
	for i := range fitting {
		must(t, r.create(fmt.Sprint("w", i)))
	}
}

func (r *replica) get(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	object, err := r.store.Main.Get(r.ctx, "w0", &metav1.GetOptions{})
	must(t, err)
	return registry.AsObject(object)
}

func (r *replica) edit(t *testing.T, change func(*unstructured.Unstructured)) error {
	t.Helper()
	object := r.get(t)
	change(object)
	_, _, err := r.mutation().Update(r.ctx, object.GetName(), rest.DefaultUpdatedObjectInfo(object), nil, nil, false, &metav1.UpdateOptions{})
	return err
}

func content(maps int) map[string]any {
	list := make([]any, maps)
	for i := range list {
		list[i] = map[string]any{"a": "b"}
	}
	return map[string]any{"list": list}
}

func resize(maps int) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) { o.Object["spec"] = content(maps) }
}

func annotate(key, text string) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) { v1alpha1.Annotate(o, key, text) }
}

func addFinalizer(o *unstructured.Unstructured) {
	o.SetFinalizers(append(o.GetFinalizers(), fmt.Sprint(strings.Repeat("long.", 40), "org/f", len(o.GetFinalizers()))))
}

func wantFull(t *testing.T, what string, err error) {
	t.Helper()
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "--max-memory-per-workspace") {
		t.Errorf("%s: %v, want 403 with the flag", what, err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
