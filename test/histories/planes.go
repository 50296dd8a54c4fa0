package histories

import (
	"context"
	"errors"
	"net/url"
	"reflect"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/storage"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

var errChanged = errors.New("the object has been modified")

// outage says which calls the host answers with 500, as kube-apiserver does while its etcd has no leader.
type outage int

const (
	none outage = iota
	ofLists
	// ofReads includes lists.
	ofReads
)

func (p memoryPlane) failure(from outage) error {
	if p.place == onHost && p.world.outage >= from {
		return apierrors.NewInternalError(errors.New("etcdserver: request timed out"))
	}
	return nil
}

// For implements plane.Planes.
func (w *world) For(_ context.Context, target v1alpha1.Target, _ v1alpha1.ExportKey, _ logicalcluster.Name) (plane.Plane, error) {
	if cached := w.cache.planes[place(target)]; cached != nil {
		return cached, nil
	}
	return memoryPlane{w, place(target)}, nil
}

// memoryPlane implements plane.Plane. Like kcp, it passes requests for nested instances on to krop.
type memoryPlane struct {
	world *world
	place place
}

func (p memoryPlane) key(resource, namespace, name string) key {
	if resource == vaults {
		return key{place: inStore, resource: vaults, name: name}
	}
	return key{p.place, resource, namespace, name}
}

func (p memoryPlane) Get(_ context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	if err := p.failure(ofReads); err != nil {
		return nil, err
	}
	live, err := p.present(p.key(object.GVR.Resource, object.Namespace, object.Name), metav1.Preconditions{})
	live = live.DeepCopy()
	if err == nil && p.world.isNamespaceEnding && p.place == atConsumer && object.GVR.Resource == namespaces {
		live.SetDeletionTimestamp(new(metav1.Now()))
	}
	return live, err
}

// present returns the stored object itself, if it meets the preconditions.
func (p memoryPlane) present(at key, only metav1.Preconditions) (*unstructured.Unstructured, error) {
	live, resource := p.world.memory.entry(at).object, schema.GroupResource{Resource: at.resource}
	if live == nil {
		return nil, apierrors.NewNotFound(resource, at.name)
	}
	preconditions := storage.Preconditions{UID: only.UID, ResourceVersion: only.ResourceVersion}
	if preconditions.Check(at.name, live) != nil {
		return nil, apierrors.NewConflict(resource, at.name, errChanged)
	}
	return live, nil
}

func (p memoryPlane) Find(ctx context.Context, object plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	live, err := p.Get(ctx, object)
	return live, object, err
}

func (p memoryPlane) List(_ context.Context, gvr schema.GroupVersionResource, namespace string, options plane.ListOptions) (found []*unstructured.Unstructured, _ error) {
	if err := p.failure(ofLists); err != nil {
		return nil, err
	}
	for _, at := range p.world.memory.keys(p.key(gvr.Resource, "", "").place, gvr.Resource) {
		live := p.world.memory.get(at)
		if live == nil || !options.Labels.Matches(labels.Set(live.GetLabels())) {
			continue
		}
		if options.Hides != nil && options.Hides(live) {
			continue
		}
		if namespace == "" || namespace == live.GetNamespace() {
			found = append(found, live)
		}
	}
	return options.Deliver(found), nil
}

func (p memoryPlane) Create(_ context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	at := p.key(gvr.Resource, object.GetNamespace(), object.GetName())
	object = afterUpdate(&unstructured.Unstructured{}, object, options.FieldManager)
	if at.place == inStore {
		return p.world.client(vaults).create(object, options.DryRun)
	}
	if at.namespace != "" {
		if _, err := p.present(p.key(namespaces, "", at.namespace), metav1.Preconditions{}); err != nil {
			return nil, err
		}
	}
	if p.world.memory.entry(at).object != nil {
		return nil, apierrors.NewAlreadyExists(gvr.GroupResource(), at.name)
	}
	object.SetUID(p.world.memory.nextUID(at))
	object.SetCreationTimestamp(metav1.NewTime(p.world.now()))
	object.SetGeneration(1)
	p.world.setFirstStatus(at, object)
	if !options.DryRun {
		p.world.memory.put(created, at, object)
	}
	return object, nil
}

func (p memoryPlane) Apply(_ context.Context, gvr schema.GroupVersionResource, desired, live *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	at := p.key(gvr.Resource, live.GetNamespace(), live.GetName())
	live, err := p.present(at, metav1.Preconditions{ResourceVersion: new(live.GetResourceVersion())})
	if err != nil {
		return nil, err
	}
	return p.replace(applied, at, live, afterApply(live, desired, options.FieldManager), options)
}

func (p memoryPlane) Update(_ context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	at := p.key(gvr.Resource, object.GetNamespace(), object.GetName())
	live, err := p.present(at, metav1.Preconditions{ResourceVersion: new(object.GetResourceVersion())})
	if err != nil {
		return nil, err
	}
	return p.replace(updated, at, live, afterUpdate(live, object, options.FieldManager), options)
}

func (p memoryPlane) replace(how verb, at key, live, next *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	if at.place == inStore {
		return p.world.client(vaults).update(next, options.DryRun)
	}
	if err := checkImmutable(live, next); err != nil {
		return nil, err
	}
	beginRollout(next)
	if text(live, "data", "password") != text(next, "data", "password") {
		next.SetGeneration(live.GetGeneration() + 1)
	}
	if !options.DryRun && !reflect.DeepEqual(live, next) {
		p.world.memory.put(how, at, next)
	}
	return next, nil
}

func (p memoryPlane) Delete(_ context.Context, object plane.Object, only plane.DeleteOptions) (gone bool, err error) {
	at := p.key(object.GVR.Resource, object.Namespace, object.Name)
	live, err := p.present(at, only.Preconditions)
	switch {
	case err != nil:
		return false, err
	case at.place == inStore:
		return false, p.world.client(vaults).delete(at.name)
	case at.resource == namespaces, len(live.GetFinalizers()) > 0:
		live = live.DeepCopy()
		live.SetDeletionTimestamp(new(metav1.Now()))
		p.world.memory.put(deleted, at, live)
		return false, nil
	default:
		p.world.memory.put(deleted, at, nil)
		return true, nil
	}
}

func (memoryPlane) Log(context.Context, plane.Object, url.Values, int64) ([]byte, error) {
	return nil, errors.ErrUnsupported
}

// OnHost implements plane.Planes. No shape has a Host.
func (w *world) OnHost(v1alpha1.HostKey) plane.Planes { return w }
