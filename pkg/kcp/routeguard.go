package kcp

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/manifests"
)

// After v0.32, kcp creates a cached resource for the APIExportEndpointSlice that an export refers to, although its cache server has them
// all. That one selects a single slice. kcp removes the workspace's other slices from the cache when it deletes it, and later versions do so
// at once. The provider's other APIs then fail.
//
// kcp admits one cached resource for each kind and workspace. So krop takes that place with a guard that selects all slices, and stays.
// kcp's admission only sees one that has an identity, so the guard needs that before the first export.

// routeGuardName is the object in manifests.RouteGuard.
const routeGuardName = "krop-routes"

const cachedFinalizer = "cache.kcp.io/clustercachedresource"

// sliceCaches are a workspace's cached resources for APIExportEndpointSlices.
type sliceCaches struct {
	guard *unstructured.Unstructured // nil if it is absent
	// others make kcp purge the slices, now or later. A guard that is being deleted is one of them.
	others []unstructured.Unstructured
}

func (w *workspace) sliceCaches(ctx context.Context) (found sliceCaches, _ error) {
	list, err := w.dynamic.Resource(afterV032.cached).List(ctx, metav1.ListOptions{})
	if err != nil {
		return found, explained(err, w.cluster, "list", afterV032.cached.GroupResource())
	}
	for i, cached := range list.Items {
		resource, _, _ := unstructured.NestedString(cached.Object, "spec", "resource")
		switch {
		case cached.GetName() == routeGuardName && cached.GetDeletionTimestamp() == nil:
			found.guard = &list.Items[i]
		case resource == apiExportSlices.resource.Resource:
			found.others = append(found.others, cached)
		}
	}
	return found, nil
}

// isGuarded is false for the guard of an earlier release, which selects nothing.
func (c sliceCaches) isGuarded() bool {
	if c.guard == nil {
		return false
	}
	_, selectsSome, _ := unstructured.NestedFieldNoCopy(c.guard.Object, "spec", "labelSelector")
	return !selectsSome && hasIdentity(c.guard)
}

func (c sliceCaches) namesOfOthers() string {
	var names []string
	for _, other := range c.others {
		names = append(names, other.GetName())
	}
	return strings.Join(names, ", ")
}

func hasIdentity(cached *unstructured.Unstructured) bool {
	identity, _, _ := unstructured.NestedString(cached.Object, "status", "identityHash")
	return identity != ""
}

// isCachedAlready says that kcp has refused a cached resource because another one has its kind.
func isCachedAlready(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "with this GVR already exists")
}

// guardRoutes makes sure of the guard. It only fails for an export that is about to refer to such a slice: others have nothing to lose.
func (w *exportWriter) guardRoutes(ctx context.Context, isNew bool) error {
	if err := w.ensureRouteGuard(ctx); isNew {
		return err
	}
	return nil
}

func (w *exportWriter) ensureRouteGuard(ctx context.Context) error {
	found, err := w.sliceCaches(ctx)
	if err != nil || found.isGuarded() {
		return err
	}
	objects, err := manifests.Objects(manifests.RouteGuard)
	if err != nil {
		return err
	}
	resource := afterV032.cached.GroupResource()
	_, err = w.dynamic.Resource(afterV032.cached).Apply(ctx, routeGuardName, objects[0], w.applyOptions())
	if isCachedAlready(err) {
		return unprepared(w.cluster, fmt.Sprintf("the %s %s is in the place of %s", resource, found.namesOfOthers(), routeGuardName), resource, err)
	}
	if err != nil || w.dryRun != nil {
		return explained(err, w.cluster, "patch and create", resource)
	}
	err = awaitController(ctx, bootstrapPoll, slicePatience, func(ctx context.Context) (bool, error) {
		found, err := w.sliceCaches(ctx)
		return found.isGuarded(), err
	})
	if wait.Interrupted(err) {
		return apierrors.NewTimeoutError(fmt.Sprintf("the %s %s is not ready: is kcp's feature gate CacheAPIs on?", resource, routeGuardName), 1)
	}
	return err
}

// applyRouteGuard is for an administrator of the workspace, who may also delete what kcp has created in the guard's place. kcp creates
// that again until the guard has an identity, so this takes several turns.
func (s *setup) applyRouteGuard(ctx context.Context) error {
	objects, err := manifests.Objects(manifests.RouteGuard)
	if err != nil {
		return err
	}
	var outcome string
	what := fmt.Sprintf("the %s %s (is kcp's feature gate CacheAPIs on?)", afterV032.cached.GroupResource(), routeGuardName)
	err = poll(ctx, what, func(ctx context.Context) (bool, error) {
		found, err := s.sliceCaches(ctx)
		if err != nil {
			return false, err
		}
		if err := s.deleteCaches(ctx, found.others); err != nil {
			return false, err
		}
		if outcome == "" || found.guard == nil {
			if outcome, err = applyObject(ctx, s.workspace, objects[0].DeepCopy()); err != nil && !isCachedAlready(err) {
				return false, err
			}
		}
		return outcome != "" && found.isGuarded() && len(found.others) == 0, nil
	})
	if err == nil {
		s.said(kindName(objects[0]), outcome)
	}
	return err
}

func (s *setup) deleteCaches(ctx context.Context, caches []unstructured.Unstructured) error {
	for _, cached := range caches {
		step := s.deleteCache
		if cached.GetDeletionTimestamp() != nil {
			step = s.finishDeletion
		}
		if err := step(ctx, &cached); err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			return err
		}
	}
	return nil
}

// deleteCache deletes only one that kcp has created for an export. It holds copies, and no data.
func (s *setup) deleteCache(ctx context.Context, cached *unstructured.Unstructured) error {
	if !slices.ContainsFunc(cached.GetOwnerReferences(), func(owner metav1.OwnerReference) bool { return owner.Kind == exportKind }) {
		return fmt.Errorf("krop needs the only ClusterCachedResource for APIExportEndpointSlices, but somebody has made %s: delete it", cached.GetName())
	}
	options := metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(cached.GetUID()))}
	err := s.dynamic.Resource(afterV032.cached).Delete(ctx, cached.GetName(), options)
	if err == nil {
		s.said(kindName(cached), "deleted")
	}
	return err
}

// finishDeletion removes kcp's finalizer, which can stay for ever. kcp purges the slices until its cache has none, while another of its
// controllers copies them back. And it can't purge for a cached resource that was deleted before it had an identity.
func (s *setup) finishDeletion(ctx context.Context, cached *unstructured.Unstructured) error {
	if mayStillCopy(cached) {
		return nil
	}
	cached.SetFinalizers(slices.DeleteFunc(cached.GetFinalizers(), func(name string) bool { return name == cachedFinalizer }))
	_, err := s.dynamic.Resource(afterV032.cached).Update(ctx, cached, metav1.UpdateOptions{})
	return err
}

// mayStillCopy says that kcp has yet to stop the replication of a deleted cached resource. kcp first sets the phase, with ResourceValid
// false. The pass that stops the replication makes that true again.
func mayStillCopy(cached *unstructured.Unstructured) bool {
	var object struct {
		Status struct {
			Phase      string             `json:"phase"`
			Conditions []metav1.Condition `json:"conditions"`
		} `json:"status"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(cached.Object, &object); err != nil {
		return true
	}
	isStopped := object.Status.Phase == "Deleting" && meta.IsStatusConditionTrue(object.Status.Conditions, "ResourceValid")
	return hasIdentity(cached) && !isStopped
}
