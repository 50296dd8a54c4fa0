package gc

import (
	"context"
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
	"go.opendefense.cloud/krop/pkg/workload"
	"go.opendefense.cloud/krop/pkg/workload/release"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// A StatefulSet's volume claims outlive it unless it owns them. They have no marks, so only their Orphans know whose they are. The
// StatefulSet may be a child, or be made for one. A record calls such a child its release, also if it is an operator's object.

var volumeClaims = volumes.Resource

// leftClaim is a claim that outlives a child. statefulSet has made it; that is empty if a release has.
type leftClaim struct {
	*unstructured.Unstructured
	statefulSet string
}

// RecordClaims implements deletion.Neighbours. krop need not have the right to list claims, and deletes the child without it.
func (n *neighbours) RecordClaims(ctx context.Context, child deletion.Child, live *unstructured.Unstructured) error {
	claims, err := n.claimsLeftBy(ctx, child, live)
	if release.IsUnchecked(err) || workload.IsTooMany(err) {
		loggerOf(ctx, child.Instance).Error(err, "the volume claims of a child stay without an Orphan", "child", child.Namespace+"/"+child.Name)
		err = nil
	}
	for _, claim := range claims {
		record := orphan.Of(child.Instance.Export, n.controller.kind(child.Instance.Export).blueprintOf(live))
		record.Instance = orphanInstance(child.Instance, child.InstanceUID)
		record.Instance.NamespaceUID = child.NamespaceUID
		record.Child = &v1alpha1.OrphanChild{
			Target: child.Target, Host: child.Host, APIVersion: volumeClaims.Version, Kind: "PersistentVolumeClaim", Resource: volumeClaims.Resource,
			Namespace: claim.GetNamespace(), Name: claim.GetName(), UID: claim.GetUID(), StatefulSet: claim.statefulSet,
		}
		if child.GroupResource != workloads.StatefulSets.GroupResource() {
			record.Child.Release = &v1alpha1.OrphanRelease{
				APIVersion: live.GetAPIVersion(), Kind: live.GetKind(), Resource: child.Resource, Namespace: child.Namespace, Name: child.Name,
			}
		}
		if _, _, err := n.controller.config.Orphans.Review(ctx, record, deletion.Facts{Cause: v1alpha1.CauseStatefulSetDeleted}, 0); err != nil {
			return err
		}
		if err := n.controller.config.Orphans.Await(ctx, record); err != nil { // the child's Secrets are next
			return err
		}
	}
	return err
}

func (n *neighbours) claimsLeftBy(ctx context.Context, child deletion.Child, live *unstructured.Unstructured) ([]leftClaim, error) {
	if child.Target != v1alpha1.TargetHost || !deletion.LeavesClaims(child.ObjectKey, fate.Marked(live).Mark) {
		return nil, nil
	}
	at, err := n.planeOf(ctx, child)
	if err != nil {
		return nil, err
	}
	statefulSets, err := workload.Behind(ctx, at, child.Instance, workload.Live{Key: child.ObjectKey, Object: live}, workloads.StatefulSets)
	if err != nil {
		return nil, err
	}
	left, err := claimsLeftBySets(ctx, at, statefulSets)
	if r, isRelease := release.Of(child.Instance, child.ObjectKey, live); isRelease && err == nil {
		return withClaimsOfRelease(ctx, at, r, left)
	}
	return left, err
}

func claimsLeftBySets(ctx context.Context, at plane.Plane, statefulSets []*unstructured.Unstructured) (left []leftClaim, _ error) {
	for _, statefulSet := range statefulSets {
		claims, err := claimsLeftBySet(ctx, at, statefulSet)
		if err != nil {
			return nil, err
		}
		left = append(left, claims...)
	}
	return left, nil
}

// claimsLeftBySet also finds the claims of replicas that the StatefulSet had earlier, and those that were restored for it.
func claimsLeftBySet(ctx context.Context, at plane.Plane, live *unstructured.Unstructured) (left []leftClaim, _ error) {
	set, hasClaims := volumes.Of(v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: workloads.StatefulSets.GroupResource()}, live)
	if !hasClaims {
		return nil, nil
	}
	claims, err := set.Claims(ctx, at)
	for _, claim := range claims {
		if len(claim.GetOwnerReferences()) == 0 && !engine.Marked(claim.Unstructured) {
			left = append(left, leftClaim{Unstructured: claim.Unstructured, statefulSet: live.GetName()})
		}
	}
	return left, err
}

func (n *neighbours) planeOf(ctx context.Context, child deletion.Child) (plane.Plane, error) {
	export := child.Instance.Export
	return n.controller.config.Planes.OnHost(export.Host(child.Host)).For(ctx, child.Target, export, child.Instance.Cluster)
}

// claimRecords are the Orphans of the claims that a child would use.
func (n *neighbours) claimRecords(child deletion.Child) []v1alpha1.OrphanSpec {
	return slices.DeleteFunc(n.controller.config.Orphans.ClaimsOf(child.ObjectKey), func(record v1alpha1.OrphanSpec) bool {
		return candidateOfRecord(record).located().Place().Host != child.Place().Host
	})
}

// LeftClaims implements deletion.Neighbours.
func (n *neighbours) LeftClaims(statefulSet deletion.Child) (instances []v1alpha1.OrphanInstance) {
	for _, record := range n.claimRecords(statefulSet) {
		instances = append(instances, *record.Instance)
		n.controller.addCandidate(candidateOfRecord(record)) // claims are not watched, and it may be gone
	}
	return instances
}

// checkClaimsOf is called for a new child, which may have taken claims back.
func (n *neighbours) checkClaimsOf(child candidate) { n.LeftClaims(child.located()) }

// checkClaim forgets a claim that is gone or in use, and deletes one whose Orphan was deleted.
func (s sweep) checkClaim(ctx context.Context, record v1alpha1.OrphanSpec) (again time.Duration, err error) {
	c := candidateOfRecord(record)
	var claim *unstructured.Unstructured
	at, err := s.neighbours.planeOf(ctx, c.located())
	if err == nil {
		claim, err = at.Get(ctx, c.object)
	}
	switch {
	case plane.IsGone(err), errors.Is(err, plane.ErrNoSuchHost), errors.Is(err, plane.ErrHostGone), err == nil && (claim.GetUID() != c.uid || engine.Marked(claim)):
		return 0, s.Orphans.Forget(ctx, c.id())
	case err != nil, claim.GetDeletionTimestamp() != nil:
		return sweepRetry, err
	}
	use, err := releaseUseOf(ctx, at, record)
	switch {
	case use == releaseLeaving:
		return sweepRetry, err
	case use == releaseUsing:
		return 0, s.Orphans.Forget(ctx, c.id())
	case use == releaseInstalling:
		again = sweepRetry
	}
	switch set, err := statefulSetOf(ctx, at, record); {
	case set == nil && err == nil:
	case err != nil, mayBeLeaving(set, record):
		return sweepRetry, err
	case use == releaseGone && isOlder(set, record): // only the record says whose it is
	default:
		return 0, s.Orphans.Forget(ctx, c.id())
	}
	facts, _, err := s.Orphans.Review(ctx, record, deletion.Facts{Cause: record.Cause, BlueprintPaused: s.IsPaused(c.export)}, 0)
	if err != nil || !deletion.Decide(facts).Removes() {
		return again, err
	}
	claimed := siblingsOf(s, orphanedChild{candidate: c})
	if err := claimed.passOnFrom(ctx, facts, claimed.needs.RowsFor(orphan.LeftBy(record))); err != nil {
		return 0, err
	}
	return sweepDelay, deletion.Run(facts, func() error {
		_, err := at.Delete(ctx, c.object, plane.DeleteOptions{Preconditions: metav1.Preconditions{UID: &c.uid}})
		return err
	})
}

// statefulSetOf returns the one that would use the claim of a record; nil if there is none.
func statefulSetOf(ctx context.Context, at plane.Plane, record v1alpha1.OrphanSpec) (*unstructured.Unstructured, error) {
	if record.Child.StatefulSet == "" {
		return nil, nil
	}
	set, err := at.Get(ctx, plane.Object{GVR: workloads.StatefulSets, Namespace: record.Child.Namespace, Name: record.Child.StatefulSet})
	if plane.IsGone(err) {
		return nil, nil
	}
	return set, err
}

// mayBeLeaving says whether an object is being deleted, or the pass that has made the record may be about to delete it.
func mayBeLeaving(object *unstructured.Unstructured, record v1alpha1.OrphanSpec) bool {
	return object.GetDeletionTimestamp() != nil || (isOlder(object, record) && time.Since(record.Since.Time) < passTimeout)
}

func isOlder(object *unstructured.Unstructured, record v1alpha1.OrphanSpec) bool {
	return !object.GetCreationTimestamp().After(record.Since.Time)
}
