package operationplan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// maxNameLength keeps generated names usable as label values, which Jobs need.
const maxNameLength = 63

// Planned is an object of an answer, with the place and the name that it gets.
type Planned struct {
	// Key is that of the answer.
	Key    string
	Write  v1alpha1.RunWrite
	Object *unstructured.Unstructured
	// Warning names the annotations that a user would miss on it; may be empty.
	Warning string
	// returnedName is empty if the function has left the name to krop.
	returnedName string
}

// entry is one of spec.writes, with its place.
type entry struct {
	v1alpha1.OperationWrite
	at Place
}

// ObjectKeyOf names an object, but not its Host.
func ObjectKeyOf(write v1alpha1.RunWrite) v1alpha1.ObjectKey {
	return v1alpha1.ComposedResource{Target: write.Target, APIVersion: write.APIVersion, Resource: write.Resource, Namespace: write.Namespace, Name: write.Name}.Key()
}

// Plan returns the objects of an answer as they are to be written. Namespaces come first.
func (r *Run) Plan(ctx context.Context, answer map[string]engine.DesiredObject) ([]Planned, error) {
	if err := r.Limits.Check(budget.RunObjects, len(answer)); err != nil {
		return nil, err
	}
	var containers, others []Planned
	seen := sets.New[v1alpha1.ObjectKey]()
	for _, key := range slices.Sorted(maps.Keys(answer)) {
		next, err := r.planOne(ctx, key, answer[key].Object)
		next.Key, next.returnedName = key, answer[key].Object.GetName()
		next.Warning = r.droppedAnnotations(key, next.Write, answer[key].Object)
		switch at := ObjectKeyOf(next.Write); {
		case err != nil:
			return nil, fmt.Errorf("object %q: %w", key, err)
		case seen.Has(at):
			return nil, fmt.Errorf("object %q: the pipeline has returned %s %q twice", key, next.Write.Kind, at.Name)
		case fate.IsContainer(at.GroupResource):
			containers, seen = append(containers, next), seen.Insert(at)
		default:
			others, seen = append(others, next), seen.Insert(at)
		}
	}
	all := slices.Concat(containers, others)
	return all, checkReferences(all)
}

func (r *Run) planOne(ctx context.Context, key string, returned *unstructured.Unstructured) (Planned, error) {
	entries, err := r.entriesFor(ctx, returned)
	if err != nil {
		return Planned{}, err
	}
	for _, each := range entries {
		if existing, is := r.ofInstance(each, returned); is {
			return each.patch(existing, returned), nil
		}
	}
	byNamespace := slices.IndexFunc(entries, func(each entry) bool { return each.Namespace != "" && each.Namespace == returned.GetNamespace() })
	switch found, to, err := r.meant(entries, entries[max(byNamespace, 0)], returned); {
	case err != nil:
		return Planned{}, err
	case r.hasInstances(to.at):
		return Planned{}, errors.New("of the blueprint's kind, a run can only write its own instance")
	case found == nil, r.Owns(found.object) && to.keepsNames() && to.namespaceOf(returned) == found.object.GetNamespace(): // it passes to this run
		return r.planNew(to, key, returned)
	default:
		return to.patch(rowOf(found.object), returned), r.checkPatch(found, to.at, returned)
	}
}

// entriesFor returns at least one.
func (r *Run) entriesFor(ctx context.Context, returned *unstructured.Unstructured) (entries []entry, _ error) {
	for _, write := range r.Operation.Spec.Writes {
		if operationspec.KindOf(write.OperationKind) != returned.GroupVersionKind() {
			continue
		}
		at, err := r.Locate(ctx, write.OperationKind)
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry{write, at})
	}
	if len(entries) == 0 {
		return nil, fmt.Errorf("spec.writes has no entry for %q %q", returned.GetAPIVersion(), returned.GetKind())
	}
	return entries, nil
}

func (r *Run) planNew(to entry, key string, returned *unstructured.Unstructured) (Planned, error) {
	namespace, name := to.namespaceOf(returned), returned.GetName()
	if name == "" || !to.keepsNames() && !strings.HasSuffix(name, r.suffix()) {
		prefix, suffix := cmp.Or(name, returned.GetGenerateName(), r.Operation.Name), "-"+ShortHash(r.suffix(), key)
		name = strings.TrimRight(prefix[:min(len(prefix), maxNameLength-len(suffix))], "-.") + suffix
	}
	switch {
	case to.at.Namespaced && namespace == "":
		return Planned{}, errors.New("it has no namespace, and spec.writes names none")
	case to.at.isForeign(namespace, name):
		return Planned{}, errors.New("this namespace on the host belongs to another consumer")
	}
	write := to.write(v1alpha1.WriteCreate, namespace, name)
	write.DeletedWithRun = !operationspec.HoldsData(to.OperationWrite) && !fate.IsContainer(ObjectKeyOf(write).GroupResource)
	object := cleaned(returned, write)
	r.mark(object, to.at)
	return Planned{Write: write, Object: object}, nil
}

// suffix makes a name differ from those of all other runs.
func (r *Run) suffix() string { return "-" + ShortHash(r.Provider.String(), string(r.UID), r.Name) }

// keepsNames is false where several tenants may choose one name.
func (e entry) keepsNames() bool {
	return e.ExactNames || e.at.Target == v1alpha1.TargetConsumer || e.at.Target == v1alpha1.TargetProvider && e.at.Consumer == ""
}

// namespaceOf is where a new object goes.
func (e entry) namespaceOf(returned *unstructured.Unstructured) string {
	if !e.at.Namespaced {
		return ""
	}
	return cmp.Or(e.at.Namespace, returned.GetNamespace())
}

func (e entry) patch(existing v1alpha1.ComposedResource, returned *unstructured.Unstructured) Planned {
	write := e.write(v1alpha1.WritePatch, existing.Namespace, existing.Name)
	write.UID = existing.UID
	return Planned{Write: write, Object: cleaned(returned, write)}
}

func (e entry) write(action v1alpha1.RunAction, namespace, name string) v1alpha1.RunWrite {
	return v1alpha1.RunWrite{
		Action: action, Target: e.at.Target, Host: e.at.Host, Export: e.at.Export, Wait: e.Wait,
		APIVersion: e.at.Kind.GroupVersion().String(), Kind: e.at.Kind.Kind, Resource: e.at.Resource.Resource, Namespace: namespace, Name: name,
	}
}
