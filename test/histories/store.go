package histories

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/storage"

	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// epoch is when every history begins.
var epoch = time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)

// store stands in for etcd, for one kind. No two calls may write the same object at once.
type store struct {
	storage.Interface // nil: nothing watches
	memory            *memory
	resource          string
}

// openStore returns krop's own store of a kind, with memory in the place of etcd.
func openStore(of *kind.Kind, options kind.StoreOptions, in *memory) (*kind.Store, error) {
	opened, err := kind.NewStore(of, options)
	if err != nil {
		return nil, err
	}
	opened.Destroy() // only stops the watch cache
	s := store{memory: in, resource: of.GVR().Resource}
	opened.Main.Storage.Storage, opened.Status.Storage.Storage = s, s
	opened.Main.ReadinessCheckFunc = func() error { return nil }
	opened.Main.BeginCreate = s.identify
	return opened, nil
}

// identify replaces the random UID and the time of a new object. A later object of the same name is younger.
func (s store) identify(ctx context.Context, object runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	born := registry.AsObject(object)
	cluster, _ := etcd.ClusterFrom(ctx)
	at := home{cluster, born.GetNamespace()}.key(s.resource, born.GetName())
	born.SetUID(s.memory.nextUID(at))
	born.SetCreationTimestamp(metav1.NewTime(epoch.Add(time.Duration(s.memory.entry(at).births) * time.Minute)))
	return func(context.Context, bool) {}, nil
}

func (s store) key(name string) key {
	parsed, _ := etcd.ParseKey(strings.TrimPrefix(name, "/"))
	return home{parsed.Cluster, parsed.Namespace}.key(s.resource, parsed.Name)
}

func (store) Versioner() storage.Versioner { return storage.APIObjectVersioner{} }

func (s store) Get(_ context.Context, name string, _ storage.GetOptions, out runtime.Object) error {
	found := s.memory.get(s.key(name))
	if found == nil {
		return storage.NewKeyNotFoundError(name, 0)
	}
	registry.AsObject(out).Object = found.Object
	return nil
}

func (s store) GetList(ctx context.Context, _ string, _ storage.ListOptions, out runtime.Object) error {
	list := out.(*unstructured.UnstructuredList)
	cluster, _ := etcd.ClusterFrom(ctx)
	for _, at := range s.memory.keys(inStore, s.resource) {
		object := s.memory.get(at)
		isInCluster := cluster == etcd.Wildcard || cluster == logicalcluster.From(object)
		if isInCluster && slices.Contains([]string{"", object.GetNamespace()}, request.NamespaceValue(ctx)) {
			list.Items = append(list.Items, *object)
		}
	}
	return nil
}

func (s store) Create(ctx context.Context, name string, object, out runtime.Object, _ uint64) error {
	if s.memory.entry(s.key(name)).object != nil {
		return storage.NewKeyExistsError(name, 0)
	}
	s.memory.put(created, s.key(name), registry.AsObject(object))
	return s.Get(ctx, name, storage.GetOptions{}, out)
}

func (s store) GuaranteedUpdate(ctx context.Context, name string, out runtime.Object, _ bool, only *storage.Preconditions, update storage.UpdateFunc, _ runtime.Object) error {
	present := s.memory.entry(s.key(name)).object
	if present == nil {
		return storage.NewKeyNotFoundError(name, 0)
	}
	if err := only.Check(name, present); err != nil {
		return err
	}
	next, _, err := update(present.DeepCopy(), storage.ResponseMeta{})
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(registry.AsObject(next), present) {
		s.memory.put(updated, s.key(name), registry.AsObject(next))
	}
	return s.Get(ctx, name, storage.GetOptions{}, out)
}

func (s store) Delete(ctx context.Context, name string, out runtime.Object, only *storage.Preconditions, validate storage.ValidateObjectFunc, _ runtime.Object, _ storage.DeleteOptions) error {
	if err := s.Get(ctx, name, storage.GetOptions{}, out); err != nil {
		return err
	}
	if err := only.Check(name, out); err != nil {
		return err
	}
	if err := validate(ctx, out); err != nil {
		return err
	}
	s.memory.put(deleted, s.key(name), nil)
	return nil
}

// now is the time of a new object on a plane. It is not before that of any stored instance.
func (w *world) now() time.Time {
	now := w.offer.storageSince
	for _, at := range w.memory.keys(inStore, "") {
		if instance := w.memory.entry(at).object; instance != nil && instance.GetCreationTimestamp().After(now) {
			now = instance.GetCreationTimestamp().Time
		}
	}
	return now
}
