package gc

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload/release"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// workloadPause lets one pass cover the changes of a release's workloads, which come in bursts.
const workloadPause = 500 * time.Millisecond

// installTime is how long a new release may take to make its StatefulSets, and so to take its claims back. No event tells that.
const installTime = 15 * time.Minute

func (l *InstanceController) workloadChanged(key v1alpha1.InstanceKey, after time.Duration) {
	l.enqueueAfter(key, resync, max(after, workloadPause))
}

// Installed implements deletion.Neighbours.
func (n *neighbours) Installed(ctx context.Context, child deletion.Child, live *unstructured.Unstructured) *readiness.Installed {
	r, isRelease := release.Of(child.Instance, child.ObjectKey, live)
	if !isRelease {
		return nil
	}
	at, err := n.planeOf(ctx, child)
	if err != nil {
		return n.controller.releases.Failed(r, err)
	}
	return n.controller.releases.Installed(ctx, at, r)
}

// withClaimsOfRelease adds all claims of a release to those of its StatefulSets. Flux has many reasons to leave one, and
// checkClaim forgets those that go.
func withClaimsOfRelease(ctx context.Context, at plane.Plane, r release.Release, left []leftClaim) ([]leftClaim, error) {
	claims, err := r.List(ctx, at, volumes.Resource)
	for _, claim := range claims {
		isListed := slices.ContainsFunc(left, func(other leftClaim) bool { return other.GetUID() == claim.GetUID() })
		if !isListed {
			left = append(left, leftClaim{Unstructured: claim})
		}
	}
	return left, err
}

// releaseUse is what the release of a claim's record means for the claim.
type releaseUse int

const (
	// releaseSettled is for a later release that has had its time, and for a record without a release.
	releaseSettled releaseUse = iota
	// releaseGone says that there is none. A StatefulSet that is left has outlived it, as that of a suspended release does.
	releaseGone
	// releaseLeaving is for a release that is being deleted, or may be about to.
	releaseLeaving
	// releaseInstalling is for a later release of that name, which may yet make the claim's StatefulSet.
	releaseInstalling
	// releaseUsing is for a release that has the claim among its own objects.
	releaseUsing
)

func releaseUseOf(ctx context.Context, at plane.Plane, record v1alpha1.OrphanSpec) (releaseUse, error) {
	of := record.Child.Release
	if of == nil {
		return releaseSettled, nil
	}
	gvr := v1alpha1.ComposedResource{APIVersion: of.APIVersion, Resource: of.Resource}.GVR()
	live, _, err := at.Find(ctx, plane.Object{GVR: gvr, Kind: of.Kind, Namespace: of.Namespace, Name: of.Name})
	switch {
	case plane.IsGone(err):
		return releaseGone, nil
	case err != nil, mayBeLeaving(live, record):
		return releaseLeaving, err
	case record.Child.StatefulSet == "":
		return releaseUsing, nil
	case time.Since(live.GetCreationTimestamp().Time) < installTime:
		return releaseInstalling, nil
	default:
		return releaseSettled, nil
	}
}
