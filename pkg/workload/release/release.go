package release

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane"
)

// maxObjects bounds the objects of one kind and one release.
const maxObjects = 200

// Workloads are the resources that count for the readiness of a release.
var Workloads = []schema.GroupVersionResource{workloads.DaemonSets, workloads.Deployments, workloads.StatefulSets}

// The texts of these errors are for consumers.
var (
	// ErrElsewhere is for a release that has the credentials of another cluster.
	ErrElsewhere = errors.New("it installs into another cluster")
	// ErrForeign is for a release whose target is the isolated namespace of another tenant.
	ErrForeign = errors.New("it installs into a namespace in which krop does not look")
)

// Lister lists the objects of a host. A plane.Plane is one.
type Lister interface {
	List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options plane.ListOptions) ([]*unstructured.Unstructured, error)
}

// Release is a child on a host that installs other objects.
type Release struct {
	row      *knownkinds.Release
	object   *unstructured.Unstructured
	instance v1alpha1.InstanceKey
}

// Of is false unless the child of an instance is an existing release on a host. The object may be nil.
func Of(instance v1alpha1.InstanceKey, key v1alpha1.ObjectKey, object *unstructured.Unstructured) (Release, bool) {
	if object == nil || object.GetUID() == "" || key.Target != v1alpha1.TargetHost {
		return Release{}, false
	}
	row := knownkinds.ReleaseOf(key.GroupResource)
	return Release{row: row, object: object, instance: instance}, row != nil
}

// List reads the installed objects of a resource from the host.
func (r Release) List(ctx context.Context, at Lister, resource schema.GroupVersionResource) ([]*unstructured.Unstructured, error) {
	if len(validation.IsValidLabelValue(r.object.GetName())) > 0 { // its controller can't label anything
		return nil, nil
	}
	selector := labels.SelectorFromSet(labels.Set{r.row.NameLabel: r.object.GetName(), r.row.NamespaceLabel: r.object.GetNamespace()})
	return r.find(func(namespace string) ([]*unstructured.Unstructured, error) {
		return at.List(ctx, resource, namespace, plane.ListOptions{Labels: selector, Limit: maxObjects, Hides: r.hides})
	})
}

// find looks in all namespaces, since a chart can name any. Without that right, it looks in the release's target.
func (r Release) find(in func(namespace string) ([]*unstructured.Unstructured, error)) ([]*unstructured.Unstructured, error) {
	target := r.row.Target.First(r.object)
	if target == "" {
		target = r.object.GetNamespace()
	}
	switch {
	case r.row.ElsewhereWhen.Holds(r.object):
		return nil, ErrElsewhere
	case r.isForeign(target):
		return nil, ErrForeign
	}
	found, err := in(metav1.NamespaceAll)
	if apierrors.IsForbidden(err) {
		found, err = in(target)
	}
	return slices.DeleteFunc(found, func(object *unstructured.Unstructured) bool {
		return r.hides(object) || ownerOf(r.row, object) != r.name()
	}), err
}

func (r Release) name() types.NamespacedName {
	return types.NamespacedName{Namespace: r.object.GetNamespace(), Name: r.object.GetName()}
}

// ownerOf is the release that an object's labels name.
func ownerOf(row *knownkinds.Release, object metav1.Object) types.NamespacedName {
	marks := object.GetLabels()
	return types.NamespacedName{Namespace: marks[row.NamespaceLabel], Name: marks[row.NameLabel]}
}

// hides is true for what others may have given the release's labels: objects in the namespaces of other tenants, and children of instances.
func (r Release) hides(object metav1.Object) bool {
	return r.isForeign(object.GetNamespace()) || object.GetLabels()[v1alpha1.LabelInstanceUID] != ""
}

func (r Release) isForeign(namespace string) bool {
	own := engine.Isolation{Provider: r.instance.Export.Cluster, Consumer: r.instance.Cluster}
	return engine.IsIsolatedNamespace(namespace) && !own.Has(namespace)
}
