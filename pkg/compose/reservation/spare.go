package reservation

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// spareManager is the field manager of the policy that Spare writes.
	spareManager = "krop"
	// givenUp is the desired hash of a child that only stays for another's data. An instance that takes it back writes its own.
	givenUp = "given-up"
)

// ErrShared says that a child must not be deleted.
var ErrShared = errors.New("another object names its data too, and no policy can keep that")

// Leaving is a child on a shared plane that is about to be deleted.
type Leaving struct {
	plane.Object
	Live *unstructured.Unstructured
	// DataNames need not have those of a managed resource.
	DataNames []knownkinds.Rule
	// With are the objects that are deleted together with it; may be nil.
	With sets.Set[types.UID]
}

// Spare prepares a deletion, and returns the child as it is then. If any other object names the same data, it tells the operator to
// leave that, or fails with ErrShared. So the last one deletes it.
func (h *Holders) Spare(ctx context.Context, at plane.Plane, child Leaving) (*unstructured.Unstructured, error) {
	rule, err := h.SharedBy(ctx, at, child)
	if rule == nil || err != nil {
		return child.Live, err
	}
	return keep(ctx, at, child.Object, child.Live, rule.Scope)
}

// SharedBy returns the rule by which deleting the child may take another object's data; nil if there is none.
func (h *Holders) SharedBy(ctx context.Context, at plane.Plane, child Leaving) (*knownkinds.Rule, error) {
	rules := child.DataNames
	if IsManaged(child.Live) {
		rules = slices.Concat(rules, reading{isManaged: true}.rulesOf(child.Live))
	}
	stays := func(other holder) bool {
		return other.uid != child.Live.GetUID() && !child.With.Has(other.uid) && !other.isLeaving
	}
	for _, rule := range rules {
		if keeps(child.Live, rule.Scope) {
			continue
		}
		externals, _ := ExternalsOf(child.Live, rule)
		for _, external := range externals {
			found, err := h.findData(ctx, search{at: at, child: child.Object, rule: rule, external: external})
			if err != nil || slices.ContainsFunc(found, stays) {
				return &rule, err
			}
		}
	}
	return nil, nil
}

// GiveUp marks a child that Spare has refused, so that it doesn't keep the last one from deleting the data.
func GiveUp(ctx context.Context, at plane.Plane, child plane.Object, live *unstructured.Unstructured) error {
	marked := live.DeepCopy()
	v1alpha1.Annotate(marked, v1alpha1.AnnotationDesiredHash, givenUp)
	_, err := at.Update(ctx, child.GVR, marked, plane.WriteOptions{FieldManager: spareManager})
	return err
}

// IsGivenUp says whether GiveUp has marked a child.
func IsGivenUp(live *unstructured.Unstructured) bool {
	return text(live.Object, "metadata", "annotations", v1alpha1.AnnotationDesiredHash) == givenUp
}

// IsManaged says whether an object is a managed resource.
func IsManaged(live *unstructured.Unstructured) bool {
	return parametersOf(live) != nil || text(live.Object, "spec", "providerConfigRef", "name") != ""
}

// KeepExternal is Spare for a child whose external object, if it is a managed resource, is known to be in use.
func KeepExternal(ctx context.Context, at plane.Plane, child Leaving) (*unstructured.Unstructured, error) {
	if !IsManaged(child.Live) || !deletesExternal(child.Live) {
		return child.Live, nil
	}
	return keep(ctx, at, child.Object, child.Live, knownkinds.Scope{Managed: true})
}

func keeps(live *unstructured.Unstructured, scope knownkinds.Scope) bool {
	if scope.Managed {
		return !deletesExternal(live)
	}
	return scope.KeptWhen.Holds(live)
}

// keep checks the answer, since this kind or version may lack the policy.
func keep(ctx context.Context, at plane.Plane, child plane.Object, live *unstructured.Unstructured, scope knownkinds.Scope) (*unstructured.Unstructured, error) {
	if !scope.Managed && scope.KeptBy == nil {
		return live, ErrShared
	}
	spared, err := withoutDeletion(live, scope)
	if err == nil {
		spared, err = at.Update(ctx, child.GVR, spared, plane.WriteOptions{FieldManager: spareManager})
	}
	switch {
	case apierrors.IsInvalid(err):
		return live, ErrShared
	case err != nil:
		return live, err
	case !keeps(spared, scope):
		return spared, ErrShared
	}
	klog.FromContext(ctx).Info("outside data stays, since another object names it too", "child", klog.KObj(live))
	return spared, nil
}

// withoutDeletion prefers deletionPolicy, since a provider may have management policies switched off. Namespaced kinds lack it.
func withoutDeletion(live *unstructured.Unstructured, scope knownkinds.Scope) (*unstructured.Unstructured, error) {
	spared := live.DeepCopy()
	if !scope.Managed {
		return spared, unstructured.SetNestedField(spared.Object, scope.KeptBy.Value, scope.KeptBy.Field...)
	}
	if text(live.Object, "spec", "deletionPolicy") != "" && !policiesOf(live).Has("Delete") {
		return spared, unstructured.SetNestedField(spared.Object, "Orphan", "spec", "deletionPolicy")
	}
	return spared, unstructured.SetNestedStringSlice(spared.Object, []string{"Observe"}, "spec", "managementPolicies")
}
