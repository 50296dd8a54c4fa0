package moves

import (
	"cmp"
	"context"
	"fmt"
	"path"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/plane"
)

// This file finds the data that the controller of a child keeps in other objects.

// maxClaims bounds the reads for one StatefulSet, whose replicas a consumer may choose.
const maxClaims = 100

var secrets = corev1.SchemeGroupVersion.WithResource("secrets")

// withClaims adds the volume claims that a StatefulSet has on the old host. They are no children, but they have its data. If there
// are none, the step stays as it is.
func (a *attempt) withClaims(ctx context.Context, step wire.MoveStep, old *unstructured.Unstructured) ([]wire.MoveStep, error) {
	set, err := v1alpha1.Decode[appsv1.StatefulSet](old)
	if err != nil {
		return nil, err
	}
	steps, first := []wire.MoveStep{step}, ptr.Deref(set.Spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start
	for _, template := range set.Spec.VolumeClaimTemplates {
		for i := range int32(maxClaims) {
			claim := plane.Object{
				GVR: corev1.SchemeGroupVersion.WithResource("persistentvolumeclaims"), Kind: "PersistentVolumeClaim",
				Namespace: set.Namespace, Name: fmt.Sprintf("%s-%s-%d", template.Name, set.Name, first+i),
			}
			// A StatefulSet that was scaled down keeps its claims.
			if had, err := a.find(ctx, a.stored.Host, claim); had == nil && i >= ptr.Deref(set.Spec.Replicas, 1) {
				break
			} else if had == nil && err == nil {
				continue
			}
			arrival, err := a.arrivalOfClaim(ctx, claim)
			if err != nil {
				return nil, err
			}
			steps = append(steps, wire.MoveStep{Object: claim.Kind + " " + path.Join(claim.Namespace, claim.Name), Arrival: arrival, Stays: true})
			steps[0].Arrival = wire.ArrivalCreate
		}
	}
	return steps, nil
}

func (a *attempt) arrivalOfClaim(ctx context.Context, claim plane.Object) (wire.Arrival, error) {
	switch found, err := a.find(ctx, a.to, claim); {
	case apierrors.IsForbidden(err):
		return wire.ArrivalUnchecked, nil
	case found == nil:
		return wire.ArrivalMissing, err
	default:
		return wire.ArrivalFound, nil
	}
}

// withConnectionSecret adds the Secret that a managed resource writes. Many providers publish a password only when they create the
// external object, so the Secret counts as missing while it lacks a key of the old one.
func (a *attempt) withConnectionSecret(ctx context.Context, step wire.MoveStep, c child) ([]wire.MoveStep, error) {
	named, has := reservation.Site{}.ConnectionSecret(cmp.Or(c.old, c.found))
	if !has || a.request.Back {
		return []wire.MoveStep{step}, nil
	}
	secret := plane.Object{GVR: secrets, Kind: "Secret", Namespace: named.Namespace, Name: named.Name}
	details := wire.MoveStep{Object: "Secret " + path.Join(named.Namespace, named.Name), Arrival: wire.ArrivalFound, Stays: true}
	old, unread := a.find(ctx, a.stored.Host, secret)
	switch found, err := a.find(ctx, a.to, secret); {
	case unread != nil, apierrors.IsForbidden(err):
		details.Arrival = wire.ArrivalUnchecked
	case err != nil, len(keysOf(old)) == 0:
		return []wire.MoveStep{step}, err
	case !keysOf(found).IsSuperset(keysOf(old)):
		details.Arrival = wire.ArrivalMissing
	}
	return []wire.MoveStep{step, details}, nil
}

// keysOf accepts nil.
func keysOf(secret *unstructured.Unstructured) sets.Set[string] {
	if secret == nil {
		return nil
	}
	data, _, _ := unstructured.NestedMap(secret.Object, "data")
	return sets.KeySet(data)
}
