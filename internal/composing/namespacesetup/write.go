package namespacesetup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/util/retry"

	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// namespaceManager is the field manager of isolated namespaces, which belong to no instance.
const namespaceManager = "krop"

// writeSetup creates an isolated namespace, and writes those of its labels and objects that differ. One that fails does not stop the others.
func (s *Setup) writeSetup(ctx context.Context, of composing.Instance, name string) error {
	at, err := of.Plane(ctx, s.planes, v1alpha1.TargetHost)
	if err != nil {
		return err
	}
	if err := s.ensureIsolated(ctx, of, name); err != nil {
		return err
	}
	first := labelNamespace(ctx, at, name, s.wanted(of).labels)
	isRace := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
	for _, object := range s.wanted(of).objects {
		if err := retry.OnError(retry.DefaultRetry, isRace, func() error { return writeNamespaceObject(ctx, at, name, object) }); err != nil {
			first = cmp.Or(first, fmt.Errorf("%s %s/%s: %w", object.Object.GetKind(), name, object.Key.Name, err))
		}
	}
	return first
}

// labelNamespace has one field manager for each set of keys, so that it never removes a label. The manager also owns labels that a
// child's template has set before, so that they don't go with that.
func labelNamespace(ctx context.Context, at plane.Plane, name string, wanted labels.Set) error {
	if len(wanted) == 0 {
		return nil
	}
	gvr, manager := composing.Namespaces.WithVersion("v1"), namespaceManager+".labels."+engine.HashOf(slices.Sorted(maps.Keys(wanted)))
	live, err := at.Get(ctx, plane.Object{GVR: gvr, Name: name})
	if err != nil {
		return err
	}
	if isManagedBy(live, manager) && wanted.AsSelectorPreValidated().Matches(labels.Set(live.GetLabels())) {
		return nil
	}
	desired, same := &unstructured.Unstructured{}, &unstructured.Unstructured{}
	desired.SetGroupVersionKind(live.GroupVersionKind())
	desired.SetName(name)
	desired.SetLabels(wanted)
	same.SetUID(live.GetUID())
	_, err = at.Apply(ctx, gvr, desired, same, plane.WriteOptions{FieldManager: manager})
	return err
}

func isManagedBy(object *unstructured.Unstructured, manager string) bool {
	return slices.ContainsFunc(object.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == manager })
}

func checkIsOfSetup(live *unstructured.Unstructured) error {
	_, isAnnotated := live.GetAnnotations()[v1alpha1.AnnotationNamespaceSetup]
	isOurs := isAnnotated || isManagedBy(live, namespaceManager)
	if engine.Marked(live) || !isOurs {
		return &rejection.ExistsError{Object: live, Public: true, Conflict: v1alpha1.NameReserved,
			Remedy: fmt.Sprintf("its namespace needs the provider's %s %q, but another object has that name: tell the provider", live.GetKind(), live.GetName())}
	}
	return nil
}

// writeNamespaceObject overwrites neither a child, nor what somebody else has created.
func writeNamespaceObject(ctx context.Context, at plane.Plane, namespace string, object engine.Child) error {
	desired, hash := engine.WithData(object.Object.DeepCopy()), engine.HashOf(object.Object)
	desired.SetNamespace(namespace)
	v1alpha1.Annotate(desired, v1alpha1.AnnotationNamespaceSetup, hash)
	gvr, options := object.Key.GroupResource.WithVersion(desired.GroupVersionKind().Version), plane.WriteOptions{FieldManager: namespaceManager, Strict: true}
	live, err := at.Get(ctx, plane.Object{GVR: gvr, Namespace: namespace, Name: desired.GetName()})
	if err != nil {
		if apierrors.IsNotFound(err) {
			_, err = at.Create(ctx, gvr, desired, options)
		}
		return err
	}
	if err := checkIsOfSetup(live); err != nil {
		return err
	}
	drift := engine.DriftOf(desired, live, namespaceManager)
	if drift.Hash == "" {
		return nil
	}
	if live.GetAnnotations()[v1alpha1.AnnotationNamespaceSetup] == hash && !drift.Taken { // the API server may only have rewritten a quantity
		answer, err := at.Apply(ctx, gvr, desired, live, plane.WriteOptions{FieldManager: namespaceManager, DryRun: true})
		if err != nil || engine.DriftOf(desired, answer, namespaceManager).Hash == drift.Hash {
			return err
		}
	}
	_, err = at.Apply(ctx, gvr, desired, live, options)
	return err
}
