package plane

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/csaupgrade"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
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
	desired, err := withNothingRestored(live, desired, options)
	if err != nil {
		return nil, err
	}
	if !options.DryRun {
		if live, err = s.withoutRemovedVersions(ctx, at, desired, live, options.FieldManager); err != nil {
			return nil, err
		}
	}
	if options.TakeOver && !options.DryRun {
		if live, err = takenOver(live, desired); err != nil {
			return nil, err
		}
	}
	if live, err = takenFromKubectl(live, desired, options); err != nil {
		return nil, err
	}
	answer, live, err := s.apply(ctx, at, desired, live, options)
	refused := refusedApply{server: s, at: at, desired: desired, live: live, options: options, refusal: err}
	switch {
	case options.DryRun && namesRemovedVersion(err): // only an update can be tried
		return refused.dryRunWithout(ctx, nil)
	case apierrors.IsInvalid(err):
		return refused.resolve(ctx)
	default:
		return answer, err
	}
}

// apply also returns the existing object as a refusal has left it: its managed fields may have changed.
func (s *server) apply(ctx context.Context, at Object, desired, live *unstructured.Unstructured, options WriteOptions) (answer, left *unstructured.Unstructured, err error) {
	if options.DryRun {
		answer, err = s.dryRunApply(ctx, at, desired, live, options)
		if claimed := withLeftDefaults(live, desired, err, options.FieldManager); claimed != nil {
			answer, err = s.dryRunApply(ctx, at, desired, claimed, options)
		}
		return answer, live, err
	}
	inherits := slices.ContainsFunc(live.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return isPredecessor(entry, options.FieldManager)
	})
	if inherits || options.Disown != nil || drops(live, desired, options.FieldManager) {
		owned, err := s.ownByApply(ctx, at, live, options)
		if err != nil {
			return nil, live, err
		}
		live = owned
	}
	answer, err = s.serverSideApply(ctx, at, under(desired, live), options)
	if emptied := withEmptied(live, desired, err, options.FieldManager); emptied != nil {
		return s.applyAfter(ctx, at, emptied, desired, options)
	}
	claimed := withLeftDefaults(live, desired, err, placeholder)
	if claimed == nil {
		return answer, live, err
	}
	if _, err := s.dryRunApply(ctx, at, desired, withLeftDefaults(live, desired, err, options.FieldManager), options); err != nil {
		return nil, live, err // without them, it is invalid too: so they stay nobody's
	}
	return s.applyClaimed(ctx, at, claimed, desired, options)
}

// applyClaimed applies desired to an object in which the placeholder has the fields that are to go.
func (s *server) applyClaimed(ctx context.Context, at Object, claimed, desired *unstructured.Unstructured, options WriteOptions) (answer, left *unstructured.Unstructured, err error) {
	if left, err = s.ownByApply(ctx, at, claimed, options); err != nil {
		return nil, claimed, err
	}
	answer, err = s.serverSideApply(ctx, at, under(desired, left), options)
	return answer, left, err
}

// applyAfter first updates the object to a state from which an apply reaches desired.
func (s *server) applyAfter(ctx context.Context, at Object, between, desired *unstructured.Unstructured, options WriteOptions) (answer, left *unstructured.Unstructured, err error) {
	if left, err = s.Update(ctx, at.GVR, between, WriteOptions{FieldManager: options.FieldManager}); err != nil {
		return nil, between, err
	}
	answer, err = s.serverSideApply(ctx, at, under(desired, left), options)
	return answer, left, err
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
		if err := managedfields.Disown(entry, options.Disown); err != nil {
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
