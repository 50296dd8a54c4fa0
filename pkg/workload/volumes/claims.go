package volumes

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Resource is that of volume claims.
var Resource = corev1.SchemeGroupVersion.WithResource("persistentvolumeclaims")

const (
	// maxClaims bounds the list of the claims with a StatefulSet's labels. Other StatefulSets of the namespace may have the same.
	maxClaims = 10000
	// maxUnlabelled bounds the reads for claims that this list lacks.
	maxUnlabelled = 16
)

// Claim is a volume claim of one replica.
type Claim struct {
	*unstructured.Unstructured
	template string
	ordinal  int64
}

// labelled lists the claims that the StatefulSet has made, also for replicas that it had earlier.
func (s Set) labelled(ctx context.Context, at plane.Plane) (claims []Claim, _ error) {
	selector := workloads.Of(s.object).Selector().MatchLabels
	listed, err := at.List(ctx, Resource, s.object.GetNamespace(), plane.ListOptions{Labels: labels.SelectorFromSet(selector), Limit: maxClaims})
	for _, object := range listed {
		for template := range s.sizes {
			suffix, isOfTemplate := strings.CutPrefix(object.GetName(), s.prefix(template))
			if ordinal, err := strconv.ParseUint(suffix, 10, 32); isOfTemplate && err == nil {
				claims = append(claims, Claim{Unstructured: object, template: template, ordinal: int64(ordinal)})
			}
		}
	}
	return claims, err
}

func (s Set) prefix(template string) string { return template + "-" + s.object.GetName() + "-" }

// Claims are those that the StatefulSet has made, and those that somebody has made for its replicas beforehand, as from a snapshot.
func (s Set) Claims(ctx context.Context, at plane.Plane) ([]Claim, error) {
	claims, err := s.labelled(ctx, at)
	if err != nil {
		return nil, err
	}
	for _, claim := range s.lacking(claims) {
		name := s.prefix(claim.template) + strconv.FormatInt(claim.ordinal, 10)
		claim.Unstructured, err = at.Get(ctx, plane.Object{GVR: Resource, Namespace: s.object.GetNamespace(), Name: name})
		switch {
		case err == nil:
			claims = append(claims, claim)
		case !plane.IsGone(err):
			return nil, err
		}
	}
	return claims, nil
}

// lacking are the first claims that the replicas need and that are not among these. They have no object.
func (s Set) lacking(claims []Claim) (lacking []Claim) {
	known := sets.New[Claim]()
	for _, claim := range claims {
		known.Insert(Claim{template: claim.template, ordinal: claim.ordinal})
	}
	first, end := s.ordinalsWithData()
	for _, template := range slices.Sorted(maps.Keys(s.sizes)) {
		for ordinal := first; ordinal < end && len(lacking) < maxUnlabelled; ordinal++ {
			if claim := (Claim{template: template, ordinal: ordinal}); !known.Has(claim) {
				lacking = append(lacking, claim)
			}
		}
	}
	return lacking
}

// Outlive says whether all replicas keep their claims when the StatefulSet with this UID goes, or has gone. It is false if the claims
// can't be read, and if there are none.
func (s Set) Outlive(ctx context.Context, at plane.Plane, uid types.UID) bool {
	claims, err := s.Claims(ctx, at)
	goes := func(claim Claim) bool {
		isOwned := slices.ContainsFunc(claim.GetOwnerReferences(), func(owner metav1.OwnerReference) bool { return owner.UID == uid })
		return isOwned || claim.GetDeletionTimestamp() != nil
	}
	return err == nil && len(claims) > 0 && len(s.lacking(claims)) == 0 && !slices.ContainsFunc(claims, goes)
}
