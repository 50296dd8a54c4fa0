package volumes

import (
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload"
	"go.opendefense.cloud/krop/pkg/workload/release"
)

// Kubernetes replaces a deleted claim of a StatefulSet with an empty one, and the Pod gets ready again. Only the claim's UID shows that.

const (
	// maxFollowed bounds what one child adds to its instance.
	maxFollowed = 16
	// maxHolders bounds a Follower's memory, at some 150 bytes for each.
	maxHolders = 1 << 16
	// failed is remembered in the place of a Holder's state after an error.
	failed = uint64(0)
)

// Holder is a child whose data may be in claims: a StatefulSet, a release or an operator's object.
type Holder struct {
	Instance v1alpha1.InstanceKey
	Key      v1alpha1.ObjectKey
	Live     *unstructured.Unstructured
	// Installed is nil unless it is a release.
	Installed *readiness.Installed
	// Known are the claims in its row.
	Known []v1alpha1.VolumeClaim
	// MayHaveNewSets says that it has just become ready, or that nothing tells when it does.
	MayHaveNewSets bool
	// IsNew says that it was created a moment ago, so that no operator has made anything for it yet.
	IsNew bool
}

// state changes with the Pods of the holder. A claim can't go while its Pod stays.
func (h Holder) state() uint64 {
	sum := fnv.New64a()
	_, _ = fmt.Fprint(sum, h.Live.GetResourceVersion(), h.Known) // a hash takes everything
	for _, set := range h.installedSets() {
		_, _ = fmt.Fprint(sum, set.GetUID(), set.Object["status"])
	}
	return sum.Sum64()
}

func (h Holder) installedSets() (sets []*unstructured.Unstructured) {
	if h.Installed == nil {
		return nil
	}
	for _, installed := range h.Installed.Workloads {
		if workloads.Of(installed).Kind == workloads.StatefulSet && len(sets) < maxFollowed {
			sets = append(sets, installed)
		}
	}
	return sets
}

// Follower reads the claims of a holder once for each of its states. Safe for concurrent use.
type Follower struct{ states *lru.Cache }

// NewFollower makes one that has read nothing.
func NewFollower() *Follower { return &Follower{states: lru.New(maxHolders)} }

// Follow returns the claims for the holder's row, and the UID of a known one that another has replaced. An error is worth a retry.
func (f *Follower) Follow(ctx context.Context, at plane.Plane, h Holder) (claims []v1alpha1.VolumeClaim, replaced types.UID, err error) {
	last, wasRead := f.states.Get(h.Live.GetUID())
	if last == h.state() {
		return h.Known, "", nil
	}
	sets, err := h.sets(ctx, at, last == failed || (!wasRead && len(h.Known) == 0))
	if err == nil {
		claims, replaced, err = follow(ctx, at, sets, h.Known)
	}
	switch {
	case err == nil:
		h.Known = claims
	case !release.IsUnchecked(err) && !workload.IsTooMany(err): // krop need not have the right to read claims
		f.states.Add(h.Live.GetUID(), failed)
		return h.Known, "", err
	}
	f.states.Add(h.Live.GetUID(), h.state())
	return h.Known, replaced, nil
}

// sets are the holder's StatefulSets with claims. There are none if the known claims need no second look.
func (h Holder) sets(ctx context.Context, at plane.Plane, isUnsearched bool) (sets []Set, err error) {
	var objects []*unstructured.Unstructured
	isSet := h.Key.GroupResource == workloads.StatefulSets.GroupResource()
	switch {
	case h.Installed != nil: // a watch has found them
		objects, err = readWhole(ctx, at, h.installedSets())
	case h.IsNew && !isSet:
	case isSet || isUnsearched || h.MayHaveNewSets || !areUnchanged(ctx, at, h.Known): // for an operator, this lists all of the namespace
		objects, err = workload.Behind(ctx, at, h.Instance, workload.Live{Key: h.Key, Object: h.Live}, workloads.StatefulSets)
	}
	for _, object := range objects {
		if set, hasClaims := Of(v1alpha1.ObjectKey{Target: h.Key.Target, GroupResource: workloads.StatefulSets.GroupResource()}, object); hasClaims {
			sets = append(sets, set)
		}
	}
	return sets, err
}

// readWhole is for the StatefulSets of a release, whose templates are not kept in memory.
func readWhole(ctx context.Context, at plane.Plane, sets []*unstructured.Unstructured) (whole []*unstructured.Unstructured, _ error) {
	for _, set := range sets {
		object, err := at.Get(ctx, plane.Object{GVR: workloads.StatefulSets, Namespace: set.GetNamespace(), Name: set.GetName()})
		switch {
		case err == nil && object.GetUID() == set.GetUID():
			whole = append(whole, object)
		case err != nil && !plane.IsGone(err):
			return nil, err
		}
	}
	return whole, nil
}

func areUnchanged(ctx context.Context, at plane.Plane, known []v1alpha1.VolumeClaim) bool {
	return !slices.ContainsFunc(known, func(claim v1alpha1.VolumeClaim) bool {
		live, err := at.Get(ctx, plane.Object{GVR: Resource, Namespace: claim.Namespace, Name: claim.Name})
		return err != nil || live.GetUID() != claim.UID
	})
}

// follow forgets the claims of replicas that are no longer to run: it is usual to delete those.
func follow(ctx context.Context, at plane.Plane, sets []Set, known []v1alpha1.VolumeClaim) (claims []v1alpha1.VolumeClaim, replaced types.UID, _ error) {
	if len(sets) == 0 { // an operator may be about to make them again
		return known, "", nil
	}
	for _, set := range sets {
		existing, err := set.Claims(ctx, at)
		if err != nil {
			return nil, "", err
		}
		for _, name := range set.needed() {
			claim := v1alpha1.VolumeClaim{Namespace: set.object.GetNamespace(), Name: name}
			if i := slices.IndexFunc(known, func(k v1alpha1.VolumeClaim) bool { return k.Namespace == claim.Namespace && k.Name == name }); i >= 0 {
				claim = known[i]
			}
			if i := slices.IndexFunc(existing, func(c Claim) bool { return c.GetName() == name }); i >= 0 && existing[i].GetUID() != claim.UID {
				replaced, claim.UID = max(replaced, claim.UID), existing[i].uidWithData()
			}
			if claim.UID != "" && len(claims) < maxFollowed {
				claims = append(claims, claim)
			}
		}
	}
	return claims, replaced, nil
}

// needed are the names of the claims of the first replicas.
func (s Set) needed() (names []string) {
	first, end := s.ordinalsWithData()
	for ordinal := first; ordinal < min(end, first+maxFollowed); ordinal++ {
		for _, template := range slices.Sorted(maps.Keys(s.sizes)) {
			names = append(names, s.prefix(template)+strconv.FormatInt(ordinal, 10))
		}
	}
	return names
}

// uidWithData is empty for a claim without a volume, and for a child, which has a row of its own.
func (c Claim) uidWithData() types.UID {
	phase, _, _ := unstructured.NestedString(c.Object, "status", "phase")
	if phase != string(corev1.ClaimBound) || engine.Marked(c.Unstructured) {
		return ""
	}
	return c.GetUID()
}
