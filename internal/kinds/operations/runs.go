package operations

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/types"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"
	storageerrors "k8s.io/apiserver/pkg/storage/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// storedRun is a run together with what it was read from. It belongs to one goroutine.
type storedRun struct {
	*v1alpha1.OperationRun
	// object is nil until the run is stored.
	object *unstructured.Unstructured
	// parentUID is set while the run is executed as a part of another.
	parentUID types.UID
	// listedVersion is the resourceVersion that the instance of a new part had in the list.
	listedVersion string
}

// newRun makes a pending run that is not stored yet.
func newRun(op *v1alpha1.Operation, name string, trigger v1alpha1.RunTrigger, at time.Time) *storedRun {
	return &storedRun{OperationRun: &v1alpha1.OperationRun{
		TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "OperationRun"},
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Generation: 1, Labels: map[string]string{v1alpha1.LabelOperation: op.Label()},
			Annotations: map[string]string{v1alpha1.AnnotationCluster: logicalcluster.From(op).String()},
		},
		Spec:   v1alpha1.OperationRunSpec{Operation: op.Name, OperationUID: op.UID, Trigger: trigger, Time: metav1.NewMicroTime(at)},
		Status: v1alpha1.OperationRunStatus{State: v1alpha1.RunPending},
	}}
}

// subjectOf is the UID of what a run is for; empty if it is for nothing, or for everything.
func subjectOf(run *v1alpha1.OperationRun) types.UID {
	return cmp.Or(run.Spec.Instance, run.Spec.Watched, &v1alpha1.RunObject{}).UID
}

// byAge sorts runs in the order of their creation, as far as the clock tells it.
func byAge(a, b *v1alpha1.OperationRun) int {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), a.Spec.Time.Compare(b.Spec.Time.Time), cmp.Compare(a.Name, b.Name))
}

// byEnd sorts finished runs. It counts whole seconds, as etcd has them.
func byEnd(a, b *v1alpha1.OperationRun) int {
	return cmp.Or(cmp.Compare(endOf(a).Unix(), endOf(b).Unix()), byAge(a, b))
}

// runStore reads and writes OperationRuns.
type runStore struct {
	store   *kind.Store
	records *registry.Records
}

func inWorkspace(ctx context.Context, of logicalcluster.Object) context.Context {
	return genericapirequest.WithNamespace(etcd.WithCluster(ctx, logicalcluster.From(of)), "")
}

func runOf(object *unstructured.Unstructured) (*storedRun, error) {
	run, err := v1alpha1.Decode[v1alpha1.OperationRun](object)
	return &storedRun{OperationRun: run, object: object}, err
}

func (s runStore) get(ctx context.Context, provider logicalcluster.Name, name string) (*storedRun, error) {
	object, err := s.records.Get(ctx, v1alpha1.InstanceKey{Cluster: provider, Name: name})
	if err != nil {
		return nil, err
	}
	return runOf(object)
}

// save stores a run. It fails with AlreadyExists or Conflict if another replica was faster.
//
// It writes to the storage itself. The store would drop the status of a new run, and spend half of the time on validating what has a type.
func (s runStore) save(ctx context.Context, run *storedRun) error {
	ctx, store := inWorkspace(ctx, run), s.store.Main
	key, err := store.KeyFunc(ctx, run.Name)
	if err != nil {
		return err
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(run.OperationRun)
	if err != nil {
		return err
	}
	next, saved := &unstructured.Unstructured{Object: fields}, registry.AsObject(store.NewFunc())
	if run.object == nil {
		rest.FillObjectMetaSystemFields(next)
		err = storageerrors.InterpretCreateError(store.Storage.Create(ctx, key, next, saved, 0, false), store.DefaultQualifiedResource, run.Name)
	} else {
		unchanged := &storage.Preconditions{ResourceVersion: new(run.object.GetResourceVersion())}
		replace := func(runtime.Object, storage.ResponseMeta) (runtime.Object, *uint64, error) { return next, nil, nil }
		err = store.Storage.GuaranteedUpdate(ctx, key, saved, false, unchanged, replace, false, run.object.DeepCopy())
		err = storageerrors.InterpretUpdateError(err, store.DefaultQualifiedResource, run.Name)
	}
	if err == nil {
		run.object, run.UID, run.CreationTimestamp = saved, saved.GetUID(), saved.GetCreationTimestamp()
	}
	return err
}

// beginSave stores a run as it is now. The caller may go on changing it, and has to call await before it saves it again.
func (s runStore) beginSave(ctx context.Context, run *storedRun) (await func() error) {
	copied, saved := &storedRun{OperationRun: run.DeepCopy(), object: run.object}, make(chan error, 1)
	go func() { saved <- recovering(ctx, func() error { return s.save(ctx, copied) }) }()
	return func() error {
		err := <-saved
		run.object, run.UID, run.CreationTimestamp = copied.object, copied.UID, copied.CreationTimestamp
		return err
	}
}

// of lists the runs of an Operation that are not part of another.
func (s runStore) of(ctx context.Context, op *v1alpha1.Operation) ([]*storedRun, error) {
	onTop, err := labels.NewRequirement(v1alpha1.LabelParentRun, selection.DoesNotExist, nil)
	if err != nil {
		return nil, err
	}
	runs, err := s.list(inWorkspace(ctx, op), labels.SelectorFromSet(labels.Set{v1alpha1.LabelOperation: op.Label()}).Add(*onTop))
	return slices.DeleteFunc(runs, func(run *storedRun) bool { return run.Spec.OperationUID != op.UID }), err
}

// partsOf lists the runs that are part of a run.
func (s runStore) partsOf(ctx context.Context, run *v1alpha1.OperationRun) ([]*storedRun, error) {
	if run.Status.Instances == nil { // that is stored before the first part
		return nil, nil
	}
	return s.list(inWorkspace(ctx, run), labels.SelectorFromSet(labels.Set{v1alpha1.LabelParentRun: run.Name}))
}

// list is consistent. Its objects share memory with the watch cache.
func (s runStore) list(ctx context.Context, selector labels.Selector) ([]*storedRun, error) {
	list, err := s.store.Main.List(ctx, &metainternalversion.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, err
	}
	items := list.(*unstructured.UnstructuredList).Items // as kind.NewStore makes lists
	runs := make([]*storedRun, len(items))
	for i := range items {
		if runs[i], err = runOf(&items[i]); err != nil {
			return nil, err
		}
	}
	return runs, nil
}
