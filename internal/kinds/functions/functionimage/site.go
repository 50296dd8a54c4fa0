package functionimage

import (
	"context"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/plane"
)

// fieldManager is not that of any instance.
const fieldManager = "krop-function"

// kind is one of those that a function consists of.
type kind struct {
	resource schema.GroupVersionResource
	name     string
	// suffix ends the name of the object. No name of a site ends in it.
	suffix string
}

// object is a typed object of a kind.
type object interface {
	metav1.Object
	runtime.Object
}

// site is where one Function runs. Its objects have its name.
type site struct {
	host            plane.Plane
	function        *v1alpha1.Function
	namespace, name string
	dryRun          bool
	// granted is only set for writes.
	granted granted
}

// String is "namespace/name".
func (s *site) String() string { return s.namespace + "/" + s.name }

func (s *site) locate(of kind) plane.Object {
	return plane.Object{GVR: of.resource, Namespace: s.namespace, Name: s.name + of.suffix}
}

// owns is also true for what an earlier Function of the same name has left behind.
func (s *site) owns(live metav1.Object) bool {
	return live.GetLabels()[v1alpha1.LabelFunction] == s.name
}

// read returns nil if the object doesn't exist, and fails if it is somebody else's.
func (s *site) read(ctx context.Context, of kind) (*unstructured.Unstructured, error) {
	live, err := s.host.Get(ctx, s.locate(of))
	switch {
	case plane.IsGone(err):
		return nil, nil
	case err == nil && !s.owns(live):
		return nil, problemf(v1alpha1.ReasonDeployFailed, "the host has another %s %s%s, without the label %s=%s", of.name, s, of.suffix, v1alpha1.LabelFunction, s.name)
	default:
		return live, err
	}
}

// as converts what was read or written. An absent object becomes the zero value.
func as[T any](live *unstructured.Unstructured, err error) (*T, error) {
	if live == nil || err != nil {
		return new(T), err
	}
	return v1alpha1.Decode[T](live)
}

func (s *site) ensure(ctx context.Context, of kind, wanted object) (*unstructured.Unstructured, error) {
	live, err := s.read(ctx, of)
	if err != nil {
		return nil, err
	}
	return s.write(ctx, of, wanted, live)
}

// write fails if the object is no longer live, which may be nil. Fields that krop doesn't set are left to the host's operator.
func (s *site) write(ctx context.Context, of kind, wanted object, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	wanted.GetObjectKind().SetGroupVersionKind(of.resource.GroupVersion().WithKind(of.name))
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(wanted)
	if err != nil {
		return nil, err
	}
	delete(fields, "status")
	desired, options := &unstructured.Unstructured{Object: fields}, plane.WriteOptions{FieldManager: fieldManager, DryRun: s.dryRun}
	switch {
	case live == nil:
		return s.host.Create(ctx, of.resource, desired, options)
	case equality.Semantic.DeepDerivative(desired.Object, live.Object) && desired.GetAnnotations()[annotationSettings] == live.GetAnnotations()[annotationSettings]:
		return live, nil
	default:
		return s.host.Apply(ctx, of.resource, desired, live, options)
	}
}

// ensureSecret writes under the version that it has read, so that two replicas never use different authorities.
func (s *site) ensureSecret(ctx context.Context, now time.Time) (keySet, error) {
	live, err := s.read(ctx, secrets)
	secret, err := as[corev1.Secret](live, err)
	if err != nil {
		return nil, err
	}
	keys, err := keySet(maps.Clone(secret.Data)).renewed(s.function.UID, now)
	if err != nil {
		return nil, err
	}
	_, err = s.write(ctx, secrets, s.secret(keys), live)
	return keys, err
}

// remove leaves an object of somebody else.
func (s *site) remove(ctx context.Context, of kind) error {
	live, err := s.host.Get(ctx, s.locate(of))
	isGone := err == nil && !s.owns(live)
	if err == nil && !isGone {
		err = deletion.Run(deletion.Facts{Cause: deletion.CauseOwnerDeleted}, func() (err error) {
			isGone, err = s.host.Delete(ctx, s.locate(of), plane.DeleteOptions{Preconditions: *metav1.NewUIDPreconditions(string(live.GetUID()))})
			return err
		})
	}
	switch {
	case isGone, plane.IsGone(err):
		return nil
	case err != nil:
		return err
	default:
		return problemf(v1alpha1.ReasonPodsNotReady, "the %s %s%s is being deleted", of.name, s, of.suffix)
	}
}
