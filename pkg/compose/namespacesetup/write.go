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
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// namespaceManager is the field manager of isolated namespaces, which belong to no instance.
const namespaceManager = "krop"

// writeSetup creates an isolated namespace, and writes those of its labels and objects that differ. One that fails does not stop the others.
func (s *Setup) writeSetup(ctx context.Context, of pass.Instance, name string) error {
	at, err := of.Plane(ctx, s.planes, v1alpha1.TargetHost)
	if err != nil {
		return err
	}
	if isInPlace(ctx, at, name, of.Isolation().Labels(), s.wanted(of, name)) {
		return nil
	}
	if err := s.ensureIsolated(ctx, of, name); err != nil {
		return err
	}
	first := labelNamespace(ctx, at, name, s.wanted(of, name).labels)
	isRace := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
	for _, object := range s.wanted(of, name).objects {
		if err := retry.OnError(retry.DefaultRetry, isRace, func() error { return writeNamespaceObject(ctx, at, name, object) }); err != nil {
			first = cmp.Or(first, fmt.Errorf("%s %s/%s: %w", object.Object.GetKind(), name, object.Key.Name, err))
		}
	}
	return first
}

// isInPlace says whether nothing has to be written. That is usual, so it reads the namespace and its objects at once.
func isInPlace(ctx context.Context, at plane.Plane, name string, isolation labels.Set, wanted *content) bool {
	type reading struct {
		object plane.Object
		fits   func(live *unstructured.Unstructured) bool
	}
	readings := []reading{{
		object: plane.Object{GVR: pass.Namespaces.WithVersion("v1"), Name: name, IsHint: true},
		fits: func(live *unstructured.Unstructured) bool {
			return hasLabels(live, isolation) && ownsLabels(live, wanted.labels)
		},
	}}
	for _, object := range wanted.objects {
		desired, gvr := desiredIn(name, object)
		readings = append(readings, reading{
			object: plane.Object{GVR: gvr, Namespace: name, Name: desired.GetName(), IsHint: true},
			fits: func(live *unstructured.Unstructured) bool {
				return checkIsOfSetup(live) == nil && engine.DriftOf(desired, live, namespaceManager).Hash == ""
			},
		})
	}
	fit := pass.InParallel(ctx, readings, func(ctx context.Context, r reading) bool {
		live, err := at.Get(ctx, r.object)
		return err == nil && r.fits(live)
	})
	return !slices.Contains(fit, false)
}

// labelNamespace has one field manager for each set of keys, so that it never removes a label. The manager also owns labels that a
// child's template has set before, so that they don't go with that.
func labelNamespace(ctx context.Context, at plane.Plane, name string, wanted labels.Set) error {
	if len(wanted) == 0 {
		return nil
	}
	gvr := pass.Namespaces.WithVersion("v1")
	live, err := at.Get(ctx, plane.Object{GVR: gvr, Name: name})
	if err != nil {
		return err
	}
	if ownsLabels(live, wanted) {
		return nil
	}
	desired, same := &unstructured.Unstructured{}, &unstructured.Unstructured{}
	desired.SetGroupVersionKind(live.GroupVersionKind())
	desired.SetName(name)
	desired.SetLabels(wanted)
	same.SetUID(live.GetUID())
	_, err = at.Apply(ctx, gvr, desired, same, plane.WriteOptions{FieldManager: managerOf(wanted)})
	return err
}

func managerOf(wanted labels.Set) string {
	return namespaceManager + ".labels." + engine.HashOf(slices.Sorted(maps.Keys(wanted)))
}

func hasLabels(live *unstructured.Unstructured, wanted labels.Set) bool {
	return wanted.AsSelectorPreValidated().Matches(labels.Set(live.GetLabels()))
}

func ownsLabels(live *unstructured.Unstructured, wanted labels.Set) bool {
	if len(wanted) == 0 {
		return true
	}
	return isManagedBy(live, managerOf(wanted)) && hasLabels(live, wanted)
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

// desiredIn is one of the provider's objects as it is written to a namespace.
func desiredIn(namespace string, object engine.Child) (*unstructured.Unstructured, schema.GroupVersionResource) {
	desired := engine.WithData(object.Object.DeepCopy())
	desired.SetNamespace(namespace)
	v1alpha1.Annotate(desired, v1alpha1.AnnotationNamespaceSetup, engine.HashOf(object.Object))
	return desired, object.Key.GroupResource.WithVersion(desired.GroupVersionKind().Version)
}

// writeNamespaceObject overwrites neither a child, nor what somebody else has created.
func writeNamespaceObject(ctx context.Context, at plane.Plane, namespace string, object engine.Child) error {
	desired, gvr := desiredIn(namespace, object)
	hash := desired.GetAnnotations()[v1alpha1.AnnotationNamespaceSetup]
	options := plane.WriteOptions{FieldManager: namespaceManager, Strict: true}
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
