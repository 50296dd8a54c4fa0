package registry

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

var _ compose.StatusWriter = &Records{}

// Records are the stored objects of one kind, as krop itself reads and writes them: by key, and without composing. Every write
// is made under the resourceVersion of the object given, so that of two writers the one with the older object gets a Conflict.
type Records struct {
	export v1alpha1.ExportKey
	store  *kind.Store
	locks  *Locks
}

// NewRecords gives access to the stored objects of an export's kind.
func NewRecords(export v1alpha1.ExportKey, store *kind.Store, locks *Locks) *Records {
	return &Records{export: export, store: store, locks: locks}
}

// Destroy stops the caches of the store. Nothing may use it afterwards.
func (r *Records) Destroy() { r.store.Main.Destroy() }

// Get reads an instance from etcd.
func (r *Records) Get(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error) {
	object, err := r.store.Main.Get(inCluster(ctx, key.Cluster, key.Namespace), key.Name, &metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return AsObject(object), nil
}

// Create stores an object of krop's own, in the cluster that its annotation names.
func (r *Records) Create(ctx context.Context, object *unstructured.Unstructured) error {
	_, err := r.store.Main.Create(writing(ctx, object), object, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	return err
}

// Update stores other metadata or another spec of an object, and returns the object as it is then.
func (r *Records) Update(ctx context.Context, object *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	updated, _, err := r.store.Main.Update(writing(ctx, object), object.GetName(), rest.DefaultUpdatedObjectInfo(object),
		rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return AsObject(updated), err
}

// Record implements compose.StatusWriter.
func (r *Records) Record(ctx context.Context, stored, next *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	return r.record(ctx, stored, next, false)
}

// RecordIfRoom is Record, but fails with a budget.Refusal if the author's fields outgrow the memory budget.
func (r *Records) RecordIfRoom(ctx context.Context, stored, next *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	return r.record(ctx, stored, next, true)
}

func (r *Records) record(ctx context.Context, stored, next *unstructured.Unstructured, needsRoom bool) (*unstructured.Unstructured, error) {
	owned := &unstructured.Unstructured{Object: next.Object}
	OwnStatus(r.store.Kind, stored, owned)
	ctx = writing(ctx, stored)
	room := footprint.Begin(r.store.Main, false)
	defer room.End(nil)
	if needsRoom {
		if err := room.AdmitStatus(ctx, owned, stored); err != nil {
			return nil, err
		}
	}
	object, err := r.store.UpdateStatus(ctx, stored, owned)
	if err != nil {
		return nil, err
	}
	room.End(object)
	return AsObject(object), nil
}

// Finalize takes krop's finalizer off. The instance goes with it, unless somebody else's finalizer holds it.
func (r *Records) Finalize(ctx context.Context, instance *unstructured.Unstructured) error {
	released := instance.DeepCopy()
	released.SetFinalizers(v1alpha1.OthersFinalizers(released))
	_, err := r.Update(ctx, released)
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// Delete asks for the instance's deletion; its finalizer holds it until its children are gone. krop only deletes what nobody could
// resume any more, or what a provider deletes by force. So this also ends a pause, and users that stay don't keep the instance.
func (r *Records) Delete(ctx context.Context, key v1alpha1.InstanceKey) error {
	return r.delete(ctx, key, &metav1.DeleteOptions{})
}

// DeleteWithBlueprint is Delete for an instance whose blueprint is being deleted.
func (r *Records) DeleteWithBlueprint(ctx context.Context, key v1alpha1.InstanceKey) error {
	return r.delete(ctx, key, &metav1.DeleteOptions{}, fate.GoWithBlueprint)
}

// DeleteExactly is Delete of the instance with this UID; Conflict if there is another by now.
func (r *Records) DeleteExactly(ctx context.Context, key v1alpha1.InstanceKey, uid types.UID) error {
	return r.delete(ctx, key, metav1.NewPreconditionDeleteOptions(string(uid)))
}

// DeleteWithData is DeleteExactly, and ends the safeguards that would keep the instance's data. A data policy still counts.
func (r *Records) DeleteWithData(ctx context.Context, key v1alpha1.InstanceKey, uid types.UID) error {
	return r.delete(ctx, key, metav1.NewPreconditionDeleteOptions(string(uid)), fate.GoWithData)
}

func (r *Records) delete(ctx context.Context, key v1alpha1.InstanceKey, options *metav1.DeleteOptions, edits ...func(metav1.Object)) error {
	ctx = kind.WithInternal(inCluster(ctx, key.Cluster, key.Namespace))
	_, _, err := r.store.Main.Delete(ctx, key.Name, func(_ context.Context, stored runtime.Object) error {
		object := AsObject(stored) // the store writes the very object that it validates
		v1alpha1.Resume(object)
		v1alpha1.Annotate(object, v1alpha1.AnnotationForceDelete, "true")
		for _, edit := range edits {
			edit(object)
		}
		return nil
	}, options)
	return err
}

// Lock excludes requests and other passes for the instance until unlock is called.
func (r *Records) Lock(ctx context.Context, key v1alpha1.InstanceKey) (unlock func(), err error) {
	return r.locks.Lock(ctx, key)
}

// writing is a context for krop's own writes of an object.
func writing(ctx context.Context, object *unstructured.Unstructured) context.Context {
	return kind.WithInternal(inCluster(ctx, logicalcluster.From(object), object.GetNamespace()))
}

// KeyOf names a stored instance.
func KeyOf(export v1alpha1.ExportKey, instance *unstructured.Unstructured) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{
		Export:    export,
		Cluster:   logicalcluster.From(instance),
		Namespace: instance.GetNamespace(),
		Name:      instance.GetName(),
	}
}

// KeyIn names an object in the cluster that ctx is about. It fails unless that is one cluster.
func KeyIn(ctx context.Context, export v1alpha1.ExportKey, name string) (v1alpha1.InstanceKey, error) {
	cluster, _ := etcd.ClusterFrom(ctx)
	if err := etcd.ValidateCluster(cluster); err != nil {
		return v1alpha1.InstanceKey{}, err
	}
	return v1alpha1.InstanceKey{Export: export, Cluster: cluster, Namespace: genericapirequest.NamespaceValue(ctx), Name: name}, nil
}

func inCluster(ctx context.Context, cluster logicalcluster.Name, namespace string) context.Context {
	return genericapirequest.WithNamespace(etcd.WithCluster(ctx, cluster), namespace)
}

// AsObject is an object of a served kind; nil for anything else.
func AsObject(object any) *unstructured.Unstructured {
	out, _ := object.(*unstructured.Unstructured)
	return out
}

// statusManager is the field manager under which krop writes the status of what it serves.
const statusManager = "krop"

// OwnStatus records in after's managedFields that krop wrote its status, unless that is still what it was before. Nobody else can write
// status, so all of it is krop's.
func OwnStatus(k *kind.Kind, before, after *unstructured.Unstructured) {
	if apiequality.Semantic.DeepEqual(before.Object["status"], after.Object["status"]) {
		return
	}
	after.Object = maps.Clone(after.Object)
	metadata := maps.Clone(after.Object["metadata"].(map[string]any)) // nothing is stored without metadata
	after.Object["metadata"] = metadata
	entries, _ := metadata["managedFields"].([]any)
	others := slices.DeleteFunc(slices.Clone(entries), func(entry any) bool {
		fields, _ := entry.(map[string]any)
		return fields["manager"] == statusManager && fields["subresource"] == "status"
	})
	metadata["managedFields"] = append(others, map[string]any{
		"manager": statusManager, "operation": string(metav1.ManagedFieldsOperationUpdate), "subresource": "status",
		"apiVersion": k.GVK().GroupVersion().String(), "time": time.Now().UTC().Format(time.RFC3339),
		"fieldsType": "FieldsV1", "fieldsV1": map[string]any{"f:status": map[string]any{}},
	})
}
