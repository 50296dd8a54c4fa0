package plane

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// Managed fields name the API version in which they were written. Once a CRD has lost that version, an API server answers each apply
// of the object with 500, and drops all managed fields at any other write.

const removedVersion = "request to convert CR to an invalid group/version"

// namesRemovedVersion recognises that answer, which has no reason of its own.
func namesRemovedVersion(err error) bool {
	status, isAnswered := answer(err)
	return isAnswered && strings.Contains(status.Message, removedVersion)
}

// withoutRemovedVersions gives all managed fields the version of desired, if one of them has a version that is gone. The answer names
// only the first, and any that stayed would cost the object its managed fields.
func (s *server) withoutRemovedVersions(ctx context.Context, at Object, desired, live *unstructured.Unstructured, manager string) (*unstructured.Unstructured, error) {
	entries := live.GetManagedFields()
	if !slices.ContainsFunc(entries, func(entry metav1.ManagedFieldsEntry) bool { return entry.APIVersion != desired.GetAPIVersion() }) {
		return live, nil
	}
	_, refusal := s.serverSideApply(ctx, at, under(desired, live), WriteOptions{FieldManager: manager, DryRun: true})
	if IsTransient(refusal) {
		return nil, refusal
	}
	if !namesRemovedVersion(refusal) {
		return live, nil
	}
	for i := range entries {
		entries[i].APIVersion = desired.GetAPIVersion()
	}
	patch, err := json.Marshal(metav1.PartialObjectMetadata{
		ObjectMeta: metav1.ObjectMeta{ResourceVersion: live.GetResourceVersion(), ManagedFields: entries},
	})
	if err != nil {
		return nil, err
	}
	return s.send(ctx, s.client.Patch(types.MergePatchType).Param("fieldManager", manager).AbsPath(at.path()...), patch)
}
