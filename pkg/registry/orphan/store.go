package orphan

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// store keeps records. Each change reaches Ledger.set.
type store interface {
	// get reads without a cache, and returns nil if there is no record.
	get(ctx context.Context, id ID) (*v1alpha1.Orphan, error)
	// put fails if the record has changed since it was read.
	put(ctx context.Context, record *v1alpha1.Orphan) error
	// request sets the deletionTimestamp.
	request(ctx context.Context, id ID) error
	remove(ctx context.Context, id ID) error
}

// Open reads the stored records, and follows them until ctx ends. It must return before anything is recorded.
func (l *Ledger) Open(ctx context.Context, of *kind.Store, records *registry.Records) error {
	l.store = stored{of}
	listed := make(chan struct{})
	go func() { _ = informer.Run(ctx, records.ListerWatcher(), follower{l, klog.FromContext(ctx), listed}) }()
	select {
	case <-listed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// follower is the informer.Handler that keeps a ledger up to date. A record that can't be read is nil.
type follower struct {
	ledger *Ledger
	logger klog.Logger
	listed chan<- struct{}
}

func (f follower) Decode(object *unstructured.Unstructured) *v1alpha1.Orphan {
	record, err := decode(object)
	if err != nil {
		f.logger.Error(err, "the record of an orphan can't be read", "uid", object.GetUID())
		return nil
	}
	return record
}

func (f follower) Put(record *v1alpha1.Orphan) {
	if record != nil {
		f.ledger.set(IDOf(record.Spec), record)
	}
}

func (f follower) Gone(last *v1alpha1.Orphan) {
	if last != nil {
		f.ledger.set(IDOf(last.Spec), nil)
	}
}

func (f follower) Synced() { close(f.listed) }

func decode(object runtime.Object) (*v1alpha1.Orphan, error) {
	return v1alpha1.Decode[v1alpha1.Orphan](registry.AsObject(object))
}

// stored keeps each record in etcd, under its provider's workspace.
type stored struct{ *kind.Store }

func atProvider(ctx context.Context, id ID) context.Context {
	return kind.WithInternal(genericapirequest.WithNamespace(etcd.WithCluster(ctx, id.Export.Cluster), ""))
}

func (s stored) get(ctx context.Context, id ID) (*v1alpha1.Orphan, error) {
	object, err := s.Main.Get(atProvider(ctx, id), id.name(), &metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return decode(object)
}

func (s stored) put(ctx context.Context, record *v1alpha1.Orphan) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(record)
	if err != nil {
		return err
	}
	ctx, object := atProvider(ctx, IDOf(record.Spec)), &unstructured.Unstructured{Object: fields}
	if record.ResourceVersion == "" {
		_, err = s.Main.Create(ctx, object, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
		return err
	}
	_, _, err = s.Main.Update(ctx, record.Name, rest.DefaultUpdatedObjectInfo(object), rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return err
}

func (s stored) request(ctx context.Context, id ID) error {
	_, _, err := s.Main.Delete(atProvider(ctx, id), id.name(), rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// remove goes past the finalizer in one write: a record that is being deleted would ask for the deletion of its object.
func (s stored) remove(ctx context.Context, id ID) error {
	ctx = atProvider(ctx, id)
	key, err := s.Main.KeyFunc(ctx, id.name())
	if err != nil {
		return err
	}
	err = s.Main.Storage.Delete(ctx, key, s.Main.NewFunc(), nil, storage.ValidateAllObjectFunc, false, nil, storage.DeleteOptions{})
	if storage.IsNotFound(err) {
		return nil
	}
	return err
}

// memory is for controllers without a storage of orphans. Their grace periods begin anew with each start.
type memory struct{ ledger *Ledger }

func (m memory) get(_ context.Context, id ID) (*v1alpha1.Orphan, error) { return m.ledger.Get(id), nil }

func (m memory) put(_ context.Context, record *v1alpha1.Orphan) error {
	m.ledger.set(IDOf(record.Spec), record)
	return nil
}

func (m memory) request(_ context.Context, id ID) error {
	if record := m.ledger.Get(id).DeepCopy(); record != nil {
		record.DeletionTimestamp = new(metav1.Now())
		m.ledger.set(id, record)
	}
	return nil
}

func (m memory) remove(_ context.Context, id ID) error {
	m.ledger.set(id, nil)
	return nil
}
