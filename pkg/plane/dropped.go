package plane

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// dryRunApply asks what Apply would do.
//
// Where the manager owns fields by Update, the answer to a dry-run of a server-side apply still has
// those that desired has dropped, and may be refused for them: for two fields that exclude each other, of
// which the real Apply would remove one. Then it is asked again with a merge patch that
// removes them. That one replaces lists as a whole, so it is no more than a second opinion.
func (s *server) dryRunApply(ctx context.Context, at Object, desired, live *unstructured.Unstructured, asked WriteOptions) (*unstructured.Unstructured, error) {
	manager := asked.FieldManager
	options := WriteOptions{FieldManager: manager, DryRun: true, Warn: asked.Warn}
	answer, refusal := s.serverSideApply(ctx, at, under(desired, live), options)
	if refusal == nil && drops(live, desired, manager) {
		return s.dryRunDrop(ctx, at, desired, live, answer, options)
	}
	mayBeForDropped := ownsByUpdate(live, manager) || withEmptied(live, desired, refusal, manager) != nil
	if !apierrors.IsInvalid(refusal) || !mayBeForDropped {
		return answer, refusal
	}
	body := under(desired, live)
	if dropped, err := markDropped(body.Object, live.GetManagedFields(), manager); err != nil || !dropped {
		return nil, refusal
	}
	answer, err := s.write(ctx, s.client.Patch(types.MergePatchType).AbsPath(at.path()...), body, options)
	if apierrors.IsInvalid(err) || (err == nil && repeatsKey(desired, answer)) {
		return nil, refusal // in the words that the real Apply would meet
	}
	return answer, err
}

// repeatsKey says whether a patch has passed with a list that no apply accepts.
func repeatsKey(desired, answer *unstructured.Unstructured) bool {
	return slices.ContainsFunc(managedfields.Repeats(answer), func(repeat managedfields.Repeat) bool { return repeat.IsIn(desired) })
}

// markDropped puts a null into a merge patch for every field that the manager owns alone and that the
// patch doesn't have. Elements of lists need none: the patch replaces lists.
func markDropped(patch map[string]any, entries []metav1.ManagedFieldsEntry, manager string) (dropped bool, err error) {
	own, others, err := managedfields.Split(entries, manager)
	if err != nil {
		return false, err
	}
	own.Difference(others).Leaves().Iterate(func(path fieldpath.Path) {
		dropped = setNull(patch, path, others) || dropped
	})
	return dropped, nil
}

// setNull puts a null where the path leaves what the patch has, and says whether it did. A field that
// others own parts of is not removed as a whole.
func setNull(patch map[string]any, path fieldpath.Path, others *fieldpath.Set) bool {
	for i, element := range path {
		if element.FieldName == nil {
			return false
		}
		name := *element.FieldName
		others = others.WithPrefix(element)
		value, has := patch[name]
		if !has && (i == len(path)-1 || others.Empty()) {
			patch[name] = nil
			return true
		}
		if !has {
			value = map[string]any{}
			patch[name] = value
		}
		inner, ok := value.(map[string]any)
		if !ok {
			return false
		}
		patch = inner
	}
	return false
}

// drops says whether the manager owns a field of the object by Update that desired doesn't have. If that is unclear, it says so too.
func drops(live, desired *unstructured.Unstructured, manager string) bool {
	for _, entry := range live.GetManagedFields() {
		if entry.Manager != manager || entry.Subresource != "" || entry.Operation != metav1.ManagedFieldsOperationUpdate {
			continue
		}
		owned, err := v1alpha1.OwnedFields(entry)
		if err != nil {
			return true
		}
		dropped := false
		owned.Iterate(func(path fieldpath.Path) { dropped = dropped || !managedfields.Has(desired.Object, path) })
		if dropped {
			return true
		}
	}
	return false
}
