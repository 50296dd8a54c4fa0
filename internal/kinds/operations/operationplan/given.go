package operationplan

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// given is an object that the functions may have seen. If they return it, they mean it: it is patched, or the run fails.
type given struct {
	at     Place
	object *unstructured.Unstructured
}

// give reads the objects of an entry, and remembers them.
func (r *Run) give(ctx context.Context, read v1alpha1.OperationRead) ([]*unstructured.Unstructured, error) {
	at, err := r.Locate(ctx, read.OperationKind)
	if err != nil {
		return nil, err
	}
	found, err := r.readAt(ctx, at, read)
	for _, object := range found {
		r.given = append(r.given, given{at: at, object: object})
	}
	return found, err
}

// findGiven looks on the plane of a place, among its kind. An empty namespace stands for any. It returns nil if there is no such object.
func (r *Run) findGiven(at Place, namespace, name string) *given {
	for i, each := range r.given {
		isThere := each.at.Target == at.Target && each.at.Host == at.Host && each.at.Kind.GroupKind() == at.Kind.GroupKind()
		if isThere && each.object.GetName() == name && (!at.Namespaced || Fits(namespace, each.object.GetNamespace())) {
			return &r.given[i]
		}
	}
	return nil
}

// meant finds the given object that a returned one names, and the entry that lets the run write it. otherwise is the entry that a new
// object would go to.
func (r *Run) meant(entries []entry, otherwise entry, returned *unstructured.Unstructured) (_ *given, _ entry, refusal error) {
	for _, each := range entries {
		switch found := r.findGiven(each.at, returned.GetNamespace(), returned.GetName()); {
		case found == nil:
		case each.at.Namespaced && returned.GetNamespace() == "" && found.object != r.Watched: // the entry gives the namespace
		case Fits(each.Namespace, found.object.GetNamespace()) || each.at.Namespace == found.object.GetNamespace():
			return found, each, nil
		case returned.GetNamespace() != "":
			refusal = fmt.Errorf("the run has read it, and spec.writes has no entry for its namespace %q", found.object.GetNamespace())
		}
	}
	if namespace := otherwise.namespaceOf(returned); namespace != "" && refusal == nil {
		return r.findGiven(otherwise.at, namespace, returned.GetName()), otherwise, nil
	}
	return nil, otherwise, refusal
}

// checkPatch keeps a run away from the objects of other tenants.
func (r *Run) checkPatch(found *given, at Place, returned *unstructured.Unstructured) error {
	switch live := found.object; {
	case r.Owns(live):
		return nil
	case IsChild(live):
		return errors.New("it belongs to an instance that this run is not for")
	case live == r.Watched && at.Target == v1alpha1.TargetProvider:
		return nil
	case r.Instance != nil && live.GetAnnotations()[v1alpha1.AnnotationRunOwner] != "":
		return errors.New("a run of another Operation or instance has created it")
	case at.Target == v1alpha1.TargetHost && at.Host == "" && !at.isolation().Has(live.GetNamespace()):
		return errors.New("providers share the administrator's host, so a run can't change what it has only read there. Use a Host of your own, or another name")
	case r.Instance != nil && returned.GetUID() != live.GetUID(): // a consumer may have chosen the name
		return errors.New("the run has read an object of this name. To change that, return its metadata.uid too")
	default:
		return nil
	}
}

// ofInstance finds the instance or its child that a returned object names.
func (r *Run) ofInstance(to entry, returned *unstructured.Unstructured) (v1alpha1.ComposedResource, bool) {
	candidates := r.childrenAt(to.at, to.Namespace)
	if r.Instance != nil && r.hasInstances(to.at) && Fits(to.Namespace, r.Instance.GetNamespace()) {
		candidates = append(candidates, rowOf(r.Instance))
	}
	for _, each := range candidates {
		if each.Name == returned.GetName() && Fits(returned.GetNamespace(), each.Namespace) {
			return each, true
		}
	}
	return v1alpha1.ComposedResource{}, false
}

func rowOf(object *unstructured.Unstructured) v1alpha1.ComposedResource {
	return v1alpha1.ComposedResource{Namespace: object.GetNamespace(), Name: object.GetName(), UID: object.GetUID()}
}
