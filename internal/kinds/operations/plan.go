package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/api/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

const (
	// maxObjects bounds those of an answer. They are written one after the other, and listed in the run.
	maxObjects = 100
	// maxNameLength keeps generated names usable as label values, which Jobs need.
	maxNameLength = 63
)

// planned is an object of an answer, with the place and the name that it gets.
type planned struct {
	write  v1alpha1.RunWrite
	object *unstructured.Unstructured
}

func holdsData(write v1alpha1.OperationWrite) bool {
	if write.HoldsData != nil {
		return *write.HoldsData
	}
	return operationspec.KindOf(write.OperationKind) != jobKind && operationspec.KindOf(write.OperationKind) != podKind
}

func objectKeyOf(write v1alpha1.RunWrite) v1alpha1.ObjectKey {
	return v1alpha1.ComposedResource{Target: write.Target, APIVersion: write.APIVersion, Resource: write.Resource, Namespace: write.Namespace, Name: write.Name}.Key()
}

// plan lists the objects of an answer in the run, and returns them as they are to be written. Namespaces come first.
func (a *attempt) plan(ctx context.Context, answer map[string]engine.DesiredObject) ([]*unstructured.Unstructured, error) {
	if len(answer) > maxObjects {
		return nil, fmt.Errorf("the pipeline has returned %d objects, and a run can write %d", len(answer), maxObjects)
	}
	var containers, others []planned
	seen := sets.New[v1alpha1.ObjectKey]()
	for _, key := range slices.Sorted(maps.Keys(answer)) {
		next, err := a.planOne(ctx, key, answer[key].Object)
		switch at := objectKeyOf(next.write); {
		case err != nil:
			return nil, fmt.Errorf("object %q: %w", key, err)
		case seen.Has(at):
			return nil, fmt.Errorf("object %q: the pipeline has returned %s %q twice", key, next.write.Kind, at.Name)
		case engine.IsContainer(at):
			containers, seen = append(containers, next), seen.Insert(at)
		default:
			others, seen = append(others, next), seen.Insert(at)
		}
	}
	var objects []*unstructured.Unstructured
	a.run.Status.Writes = nil
	for _, next := range slices.Concat(containers, others) {
		a.run.Status.Writes, objects = append(a.run.Status.Writes, next.write), append(objects, next.object)
	}
	return objects, nil
}

func (a *attempt) planOne(ctx context.Context, key string, returned *unstructured.Unstructured) (planned, error) {
	var chosen *v1alpha1.OperationWrite
	var at place
	for i, entry := range a.op.Spec.Writes {
		if operationspec.KindOf(entry.OperationKind) != returned.GroupVersionKind() {
			continue
		}
		here, err := a.locate(ctx, a.op, entry.OperationKind, a.subject)
		if err != nil {
			return planned{}, err
		}
		if existing, is := a.existing(here, entry.Namespace, returned); is {
			write := writeAt(here, v1alpha1.WritePatch, existing.Namespace, existing.Name)
			write.UID = existing.UID
			return planned{write, cleaned(returned, write)}, nil
		}
		if wanted := returned.GetNamespace(); chosen == nil || chosen.Namespace != wanted && wanted != "" && entry.Namespace == wanted {
			chosen, at = &a.op.Spec.Writes[i], here
		}
	}
	if chosen == nil {
		return planned{}, fmt.Errorf("spec.writes has no entry for %q %q", returned.GetAPIVersion(), returned.GetKind())
	}
	return a.planNew(*chosen, at, key, returned)
}

// existing finds the instance, the child or the watched object that a function means.
func (a *attempt) existing(at place, written string, returned *unstructured.Unstructured) (found v1alpha1.RunObject, _ bool) {
	var candidates []v1alpha1.RunObject
	add := func(object *unstructured.Unstructured, on v1alpha1.Target) {
		if object != nil && at.target == on && object.GroupVersionKind().GroupKind() == at.kind.GroupKind() && fits(written, object.GetNamespace()) {
			candidates = append(candidates, instanceOf(object))
		}
	}
	add(a.instance, v1alpha1.TargetConsumer)
	if a.watched != nil && targetOf(a.op.Spec.Watch.OperationKind) == v1alpha1.TargetProvider && !isChild(a.watched) { // providers share a host
		add(a.watched, v1alpha1.TargetProvider)
	}
	for _, row := range a.childrenAt(at, written) {
		candidates = append(candidates, v1alpha1.RunObject{Namespace: row.Namespace, Name: row.Name, UID: row.UID})
	}
	i := slices.IndexFunc(candidates, func(is v1alpha1.RunObject) bool {
		return is.Name == returned.GetName() && fits(returned.GetNamespace(), is.Namespace)
	})
	if i < 0 {
		return found, false
	}
	return candidates[i], true
}

func (a *attempt) planNew(entry v1alpha1.OperationWrite, at place, key string, returned *unstructured.Unstructured) (planned, error) {
	namespace, name := at.namespace, returned.GetName()
	if at.namespaced {
		namespace = cmp.Or(namespace, returned.GetNamespace())
	}
	isShared := at.target == v1alpha1.TargetHost || at.target == v1alpha1.TargetProvider && a.instance != nil
	if name == "" || isShared && !entry.ExactNames {
		suffix := "-" + shortHash(a.op.provider.String(), a.run.Name, key)
		prefix := cmp.Or(name, returned.GetGenerateName(), a.op.Name)
		name = strings.TrimRight(prefix[:min(len(prefix), maxNameLength-len(suffix))], "-.") + suffix
	}
	switch {
	case at.namespaced && namespace == "":
		return planned{}, errors.New("it has no namespace, and spec.writes names none")
	case at.isForeign(namespace, name):
		return planned{}, errors.New("this namespace on the host belongs to another consumer")
	case at.target == v1alpha1.TargetConsumer && at.resource.GroupResource() == a.served.Program.Resource():
		return planned{}, errors.New("of the blueprint's kind, a run can only write its own instance")
	}
	write := writeAt(at, v1alpha1.WriteCreate, namespace, name)
	write.Wait, write.DeletedWithRun = entry.Wait, !holdsData(entry) && !engine.IsContainer(objectKeyOf(write))
	object := cleaned(returned, write)
	labels := map[string]string{v1alpha1.LabelOperation: a.op.Label(), v1alpha1.LabelRun: a.run.Name}
	if at.target == v1alpha1.TargetHost { // other providers can neither read nor adopt it then
		labels[v1alpha1.LabelProviderCluster], labels[v1alpha1.LabelConsumerCluster] = at.provider.String(), cmp.Or(at.consumer, at.provider).String()
	}
	maps.Copy(labels, object.GetLabels())
	object.SetLabels(labels)
	v1alpha1.Annotate(object, v1alpha1.AnnotationRunOwner, ownerOf(a.run.OperationRun))
	return planned{write, object}, nil
}

// isChild says whether an object belongs to an instance, which may have adopted it from a run.
func isChild(object *unstructured.Unstructured) bool {
	return object.GetLabels()[v1alpha1.LabelInstanceUID] != "" || object.GetAnnotations()[v1alpha1.AnnotationReleasedBy] != ""
}

// ownerOf is the same for the runs that may write each other's objects.
func ownerOf(run *v1alpha1.OperationRun) string {
	return shortHash(string(run.Spec.OperationUID), string(cmp.Or(run.Spec.Instance, &v1alpha1.RunObject{}).UID))
}

func writeAt(at place, action v1alpha1.RunAction, namespace, name string) v1alpha1.RunWrite {
	return v1alpha1.RunWrite{
		Action: action, Target: at.target, Host: at.host, Export: at.export,
		APIVersion: at.kind.GroupVersion().String(), Kind: at.kind.Kind, Resource: at.resource.Resource, Namespace: namespace, Name: name,
	}
}

// cleaned is an object without status, and without metadata that would let krop or others delete, keep or adopt it. A function may
// have copied all that from what it has read.
func cleaned(returned *unstructured.Unstructured, write v1alpha1.RunWrite) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: maps.Clone(returned.Object)}
	delete(object.Object, "status")
	delete(object.Object, "metadata")
	object.SetNamespace(write.Namespace)
	object.SetName(write.Name)
	for _, field := range []string{"labels", "annotations"} {
		found, _, _ := unstructured.NestedFieldCopy(returned.Object, "metadata", field)
		marks, _ := found.(map[string]any)
		if maps.DeleteFunc(marks, func(key string, _ any) bool { return isReserved(key) }); len(marks) > 0 {
			_ = unstructured.SetNestedField(object.Object, marks, "metadata", field) // SetName has made the map
		}
	}
	return object
}

func isReserved(key string) bool {
	return kind.Reserved(key) || key == v1alpha1.AnnotationCluster || key == corev1.LastAppliedConfigAnnotation ||
		strings.HasPrefix(key, "applyset.kubernetes.io/") || strings.HasPrefix(key, "kro.run/")
}
