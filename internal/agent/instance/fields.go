package instance

import (
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// An apply only removes fields that no other manager has. So the agent takes over what others have written in the workspace. Defaults and
// the results of mutating rules have no manager, and stay.

// othersFields are the fields of the remote instance that the cluster should own, and that have another manager.
type othersFields struct {
	// shared are in the local instance too. spec and safeguards are not, and are called foreign.
	shared, spec, safeguards *fieldpath.Set
}

func (p *pass) othersFields(desired *unstructured.Unstructured) (othersFields, error) {
	out := othersFields{fieldpath.NewSet(), fieldpath.NewSet(), fieldpath.NewSet()}
	if p.remote == nil {
		return out, nil
	}
	all, err := fieldsOf(slices.DeleteFunc(p.remote.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return isAgents(entry) || entry.Subresource == "status"
	})...)
	if err != nil {
		return out, err
	}
	for path := range all.All() {
		key, isAnnotation := strings.CutPrefix(path.String(), annotationsPath)
		switch {
		case !inSpec(path) && !isAnnotation && !strings.HasPrefix(path.String(), labelsPath):
		case !hasField(p.remote, path): // it is of another version
		case hasField(desired, path):
			out.shared.Insert(path)
		case inSpec(path):
			out.spec.Insert(path)
		case isAnnotation && isSafeguard(key, p.remote.GetAnnotations()[key]):
			out.safeguards.Insert(path)
		}
	}
	return out, nil
}

// isExclusive says whether foreign fields of the spec can only have been added behind the cluster's back.
func (p *pass) isExclusive() bool { return p.ownsRemote() && p.lastReceipt().Exclusive }

// unconfirmed names the foreign fields that are removed only after a confirmation.
func (p *pass) unconfirmed(others othersFields) (names []string) {
	fields := others.safeguards
	if !p.isExclusive() {
		fields = fields.Union(others.spec)
	}
	for path := range fields.Leaves().All() {
		names = append(names, nameOf(path))
	}
	return names
}

// fieldsToTake also says whether the spec has no foreign fields afterwards.
func (p *pass) fieldsToTake(desired *unstructured.Unstructured) (_ *fieldpath.Set, exclusive bool, _ error) {
	others, err := p.othersFields(desired)
	switch names := p.unconfirmed(others); {
	case err != nil:
		return nil, false, err
	case len(names) > 0 && p.confirms(p.token(names...)):
		return others.shared.Union(others.spec).Union(others.safeguards), true, nil
	case p.isExclusive():
		return others.shared.Union(others.spec), true, nil
	default:
		return others.shared, others.spec.Empty(), nil
	}
}

// take makes the agent the only manager of some fields. It removes the hash, so that an apply follows even after a crash.
func (p *pass) take(ctx context.Context, fields *fieldpath.Set) error {
	if fields.Empty() {
		return nil
	}
	entries := p.remote.GetManagedFields()
	if !slices.ContainsFunc(entries, isAgents) {
		entries = append(entries, metav1.ManagedFieldsEntry{
			Manager: api.Name, Operation: metav1.ManagedFieldsOperationApply, APIVersion: p.remote.GetAPIVersion(), FieldsType: "FieldsV1",
		})
	}
	for i, entry := range entries {
		owned, err := fieldsOf(entry)
		switch {
		case err != nil:
			return err
		case !isAgents(entry):
			owned = owned.Difference(fields)
		case entry.APIVersion != p.remote.GetAPIVersion():
			return nil // the paths may differ, until the apply has moved the entry to this version
		default:
			owned = owned.Union(fields)
		}
		raw, err := owned.ToJSON()
		if err != nil {
			return err
		}
		entries[i].FieldsV1 = &metav1.FieldsV1{}
		entries[i].FieldsV1.SetRawBytes(raw)
	}
	return p.gotRemote(patch(ctx, p.remotes(), p.remote, metadataPatch{ManagedFields: entries, Annotations: map[string]*string{api.AnnotationHash: nil}}))
}

func isAgents(entry metav1.ManagedFieldsEntry) bool {
	return entry.Manager == api.Name && entry.Operation == metav1.ManagedFieldsOperationApply
}

// sentFields are those that the agent of any cluster has applied.
func sentFields(remote *unstructured.Unstructured) (*fieldpath.Set, error) {
	return fieldsOf(slices.DeleteFunc(remote.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return !isAgents(entry) })...)
}

func fieldsOf(entries ...metav1.ManagedFieldsEntry) (*fieldpath.Set, error) {
	all := fieldpath.NewSet()
	for _, entry := range entries {
		fields, err := krop.OwnedFields(entry)
		if err != nil {
			return nil, err
		}
		all = all.Union(fields)
	}
	return all, nil
}

const annotationsPath, labelsPath = ".metadata.annotations.", ".metadata.labels."

func inSpec(path fieldpath.Path) bool { return len(path) > 1 && path[0].String() == ".spec" }

func nameOf(path fieldpath.Path) string {
	return strings.TrimPrefix(strings.TrimPrefix(path.String(), annotationsPath), ".")
}

func hasField(object *unstructured.Unstructured, path fieldpath.Path) bool {
	at, found := value.NewValueInterface(object.Object), true
	for i := 0; found && i < len(path); i++ {
		at, found = descend(at, path[i])
	}
	return found
}

func descend(from value.Value, step fieldpath.PathElement) (_ value.Value, found bool) {
	if step.FieldName != nil && from.IsMap() {
		return from.AsMap().Get(*step.FieldName)
	}
	for i := 0; from.IsList() && i < from.AsList().Length(); i++ {
		if item := from.AsList().At(i); step.Value != nil && value.Equals(item, *step.Value) || step.Key != nil && hasKey(item, *step.Key) {
			return item, true
		}
	}
	return nil, false
}

func hasKey(item value.Value, key value.FieldList) bool {
	return item.IsMap() && !slices.ContainsFunc(key, func(field value.Field) bool {
		has, found := item.AsMap().Get(field.Name)
		return !found || !value.Equals(has, field.Value)
	})
}
