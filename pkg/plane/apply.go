package plane

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/csaupgrade"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Apply implements Plane, by server-side apply with force under live's resourceVersion and UID.
//
// Server-side apply removes fields only if its manager owned them by an earlier Apply. What was
// written by POST is owned by Update, and so is every write that went through an export's virtual
// workspace, whatever it was sent as. So if desired drops a field, that ownership is turned into Apply
// first; otherwise the field would stay forever. The same goes for what an earlier instance has written.
func (s *server) Apply(ctx context.Context, gvr schema.GroupVersionResource, desired, live *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	at := locate(gvr, desired)
	if err := checkName(at); err != nil {
		return nil, err
	}
	if options.DryRun {
		answer, err := s.dryRunApply(ctx, at, desired, live, options.FieldManager)
		if claimed := withLeftDefaults(live, desired, err, options.FieldManager); claimed != nil {
			return s.dryRunApply(ctx, at, desired, claimed, options.FieldManager)
		}
		return answer, err
	}
	if options.TakeOver {
		var err error
		if live, err = takenOver(live, desired); err != nil {
			return nil, err
		}
	}
	inherits := slices.ContainsFunc(live.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return isPredecessor(entry, options.FieldManager)
	})
	if inherits || options.Disown != nil || drops(live, desired, options.FieldManager) {
		owned, err := s.ownByApply(ctx, at, live, options)
		if err != nil {
			return nil, err
		}
		live = owned
	}
	answer, err := s.serverSideApply(ctx, at, under(desired, live), options)
	if emptied := withEmptied(live, desired, err, options.FieldManager); emptied != nil {
		return s.applyAfter(ctx, at, emptied, desired, options)
	}
	claimed := withLeftDefaults(live, desired, err, placeholder)
	if claimed == nil {
		return answer, err
	}
	if _, err := s.dryRunApply(ctx, at, desired, withLeftDefaults(live, desired, err, options.FieldManager), options.FieldManager); err != nil {
		return nil, err // without them, it is invalid too: so they stay nobody's
	}
	if live, err = s.ownByApply(ctx, at, claimed, options); err != nil {
		return nil, err
	}
	return s.serverSideApply(ctx, at, under(desired, live), options)
}

// applyAfter first updates the object to a state from which an apply reaches desired.
func (s *server) applyAfter(ctx context.Context, at Object, between, desired *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	live, err := s.Update(ctx, at.GVR, between, WriteOptions{FieldManager: options.FieldManager})
	if err != nil {
		return nil, err
	}
	return s.serverSideApply(ctx, at, under(desired, live), options)
}

func (s *server) serverSideApply(ctx context.Context, at Object, body *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	if body.GetUID() != "" {
		ctx = withUIDPrecondition(ctx)
	}
	return s.write(ctx, s.client.Patch(types.ApplyYAMLPatchType).Param("force", "true").AbsPath(at.path()...), body, options)
}

// under is desired with the preconditions that live is still there, unchanged. Without the UID, an
// object that is gone by now would be created anew, or refused as malformed.
func under(desired, live *unstructured.Unstructured) *unstructured.Unstructured {
	body := desired.DeepCopy()
	body.SetManagedFields(nil)
	body.SetResourceVersion(live.GetResourceVersion())
	body.SetUID(live.GetUID())
	return body
}

// ownsByUpdate says whether the manager owns fields of the object, other than of a subresource,
// through anything but an apply.
func ownsByUpdate(live *unstructured.Unstructured, manager string) bool {
	return slices.ContainsFunc(live.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager == manager && entry.Subresource == "" &&
			entry.Operation == metav1.ManagedFieldsOperationUpdate
	})
}

// isPredecessor says whether managed fields are those of another instance. That one has orphaned the object, since it is written for
// the manager's instance now.
func isPredecessor(entry metav1.ManagedFieldsEntry, manager string) bool {
	return entry.Manager != manager && entry.Subresource == "" && v1alpha1.InstanceOfManager(entry.Manager) != ""
}

// ownByApply turns what the manager owns by Update, and what its predecessors own, into what it owns by Apply, without the fields
// that it is to disown. It changes nothing else, and fails with Conflict if the object has changed.
func (s *server) ownByApply(ctx context.Context, at Object, live *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	manager := options.FieldManager
	managers := sets.New(manager)
	prepared := live.DeepCopy()
	entries := prepared.GetManagedFields()
	for i := range entries {
		entry := &entries[i]
		own := entry.Manager == manager && entry.Subresource == "" && options.Disown != nil
		if !own && !isPredecessor(*entry, manager) {
			continue
		}
		if err := disown(entry, options.Disown); err != nil {
			return nil, err
		}
		// The upgrade merges one Update entry of each name.
		entry.Manager, entry.Operation = fmt.Sprintf("%s/%d", entry.Manager, i), metav1.ManagedFieldsOperationUpdate
		managers.Insert(entry.Manager)
	}
	prepared.SetManagedFields(entries)
	patch, err := csaupgrade.UpgradeManagedFieldsPatch(prepared, managers, manager)
	if err != nil || patch == nil {
		return live, err
	}
	return s.send(ctx, s.client.Patch(types.JSONPatchType).Param("fieldManager", manager).AbsPath(at.path()...), patch)
}

// disown removes fields from those that a manager owns.
func disown(entry *metav1.ManagedFieldsEntry, disowned *fieldpath.Set) error {
	if disowned == nil || entry.FieldsV1 == nil {
		return nil
	}
	var owned fieldpath.Set
	if err := owned.FromJSON(entry.FieldsV1.GetRawReader()); err != nil {
		return fmt.Errorf("fields of %s: %w", entry.Manager, err)
	}
	left, err := owned.Difference(disowned).ToJSON()
	if err != nil {
		return fmt.Errorf("fields of %s: %w", entry.Manager, err)
	}
	entry.FieldsV1.SetRawBytes(left)
	return nil
}
