package gc

import (
	"context"
	"errors"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

func TestABindingThatIsDeletedWithCascadeOrphanKeepsItsInstances(t *testing.T) {
	s := newStepped(t)
	s.store(instance("c", "a", "1", dataRow("disk")))
	s.BindingDeleting(testExport, "c", "first", true)
	s.BindingDeleting(testExport, "c", "second", false)
	s.setBound(false)
	s.pass()
	s.wantKept()
	s.wantOrphan("1", v1alpha1.CauseBindingOrphaned, v1alpha1.KeptData)

	s.setBound(true)
	s.pass()
	s.wantOrphan("1", "", "")

	s.BindingDeleting(testExport, "c", "third", false)
	s.setBound(false)
	s.pass()
	s.wantGone()
}

// unmarkedUsage is a Usage whose instance is not marked yet.
type unmarkedUsage struct {
	noUsages
	err error
}

func (u unmarkedUsage) Protects(context.Context, *unstructured.Unstructured) (bool, error) {
	return u.err == nil, u.err
}

func TestAProtectedInstanceOutlivesItsBindingWithAllChildren(t *testing.T) {
	for _, mark := range []string{v1alpha1.AnnotationProtected, v1alpha1.AnnotationInstanceProtected, v1alpha1.AnnotationProtectedByUsage} {
		t.Run(mark, func(t *testing.T) {
			s := newStepped(t)
			s.store(annotated(instance("c", "a", "1", row(v1alpha1.TargetProvider, "plain")), mark, "true"))
			s.BindingDeleting(testExport, "c", "only", false)
			s.setBound(false)
			s.pass()
			s.wantKept()
			s.wantOrphan("1", v1alpha1.CauseBindingDeleted, v1alpha1.KeptProtected)
		})
	}
}

func TestUsagesAreReadBeforeAnInstanceGoesWithItsBinding(t *testing.T) {
	for _, failure := range []error{nil, errors.New("kcp is down")} {
		s := newStepped(t)
		s.config.Usages = unmarkedUsage{err: failure}
		s.store(instance("c", "a", "1"))
		s.BindingDeleting(testExport, "c", "only", false)
		s.setBound(false)
		if err := s.tryPass(); !errors.Is(err, failure) {
			t.Errorf("got %v, want %v", err, failure)
		}
		s.wantKept()
	}
}

func TestAnAbsentBindingOnlyCostsChildrenWithoutDataAfterTheGracePeriod(t *testing.T) {
	s := newStepped(t)
	s.config.OrphanGracePeriod = time.Hour
	s.store(instance("c", "a", "1", dataRow("disk"), row(v1alpha1.TargetProvider, "plain"), row(v1alpha1.TargetConsumer, "unreachable")))
	s.setBound(false)
	s.pass()
	s.wantKept()

	s.config.OrphanGracePeriod = 0
	s.pass()
	s.wantKept("plain")
	s.wantOrphan("1", v1alpha1.CauseBindingAbsent, v1alpha1.KeptData)
}

func TestKcpIsAskedAgainBeforeAnOrphanLosesAnything(t *testing.T) {
	plain := row(v1alpha1.TargetProvider, "plain")
	for name, c := range map[string]struct {
		rows      []v1alpha1.ComposedResource
		requested bool
	}{
		"the instance expires":  {rows: []v1alpha1.ComposedResource{plain}},
		"a child expires":       {rows: []v1alpha1.ComposedResource{plain, dataRow("disk")}},
		"its Orphan is deleted": {rows: []v1alpha1.ComposedResource{dataRow("disk")}, requested: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStepped(t)
			s.store(instance("c", "a", "1", c.rows...))
			s.setBound(false)
			if c.requested {
				s.pass()
				s.deleteOrphan("1")
			}
			s.bindings.bound.Insert("c") // its event is late
			for _, s.bindings.unknown = range []bool{false, true} {
				if err := s.tryPass(); !errors.Is(err, errUnconfirmed) {
					t.Errorf("got %v, want %v", err, errUnconfirmed)
				}
				s.wantKept()
			}
		})
	}
}

func TestAnInstanceOnlyExpiresWhenItsProviderIsProvenToHaveLeft(t *testing.T) {
	s := newStepped(t)
	s.store(instance("c", "a", "1", row(v1alpha1.TargetHost, "plain")))
	_, _, err := s.config.Orphans.Review(t.Context(), orphan.Of(testExport, "things"), deletion.Facts{Cause: v1alpha1.CauseProviderAbsent}, 0)
	s.must(err)
	s.kcp.isAbsent = true
	s.pass()
	s.wantKept()
	s.wantOrphan("1", v1alpha1.CauseProviderAbsent, v1alpha1.KeptUnproven)

	s.kcp.hasLeft, s.config.ProviderGracePeriod = true, time.Hour
	s.pass()
	s.wantKept()

	s.kcp.isAbsent, s.config.ProviderGracePeriod = false, 0 // it returns during the pass
	if err := s.tryPass(); !errors.Is(err, errUnconfirmed) {
		t.Errorf("got %v, want %v", err, errUnconfirmed)
	}
	s.wantKept()

	s.kcp.isAbsent = true
	s.pass()
	s.wantGone()
}

func TestACustomResourceIsReadForSignsOfDataBeforeItsOrphanExpires(t *testing.T) {
	s := newStepped(t)
	bucket := row(v1alpha1.TargetProvider, "bucket")
	bucket.APIVersion, bucket.Resource, bucket.DataBasis = "example.org/v1", "buckets", v1alpha1.DataDetected
	s.store(instance("c", "a", "1", bucket))
	s.addObject(bucket.GVR(), "default", "bucket").SetFinalizers([]string{"example.org/cleanup"})
	s.setBound(false)
	for _, s.shared.fail = range []error{plane.ErrNotReachable, nil} {
		if err := s.tryPass(); !errors.Is(err, s.shared.fail) {
			t.Errorf("got %v, want %v", err, s.shared.fail)
		}
		s.wantKept()
	}
	s.wantOrphan("1", v1alpha1.CauseBindingAbsent, v1alpha1.KeptData)
}

func TestAnOrphanKeepsWhatALaterRevisionDeclaresAsData(t *testing.T) {
	s, declared, secret := newStepped(t), secretNode, row(v1alpha1.TargetProvider, "login")
	declared.Data, secret.ID = new(true), string(secretNode.ID)
	s.Serve(testExport, registry.NewPrograms(testProgram("v2", declared), nil, earlier{testProgram("v1", secretNode)}), s.stored)
	old := instance("c", "a", "1")
	s.must(engine.SetComposition(old, v1alpha1.Composition{GraphRevision: 1, Resources: []v1alpha1.ComposedResource{secret}}))
	s.store(old)
	s.setBound(false)
	s.pass()
	s.wantKept()
	s.wantOrphan("1", v1alpha1.CauseBindingAbsent, v1alpha1.KeptData)
}

func TestDataThatTheInventoryLacksKeepsAnOrphanedInstance(t *testing.T) {
	s := newStepped(t)
	s.store(instance("c", "a", "1"))
	s.addChild(testGVR, dataChild("disk", "1"))
	s.sweepNow()
	s.setBound(false)
	s.pass()
	s.wantKept()
	s.wantOrphan("1", v1alpha1.CauseBindingAbsent, v1alpha1.KeptData)
}

// askedOwners notes whether a deletion was passed on.
type askedOwners struct {
	noOwners
	asked bool
	err   error
}

func (o *askedOwners) Propagate(context.Context, v1alpha1.InstanceKey, *unstructured.Unstructured, bool) (map[types.UID]string, error) {
	o.asked = true
	return nil, o.err
}

func TestADeletionByForceIsNotPassedOnToOwnedObjects(t *testing.T) {
	for forced, want := range map[string]bool{"": true, "true": false} {
		s, owners := newStepped(t), &askedOwners{}
		s.config.Owners = owners
		s.store(annotated(instance("c", "a", "1"), v1alpha1.AnnotationForceDelete, forced))
		s.must(s.stored.Delete(t.Context(), steppedKey))
		s.pass()
		s.wantGone()
		if owners.asked != want {
			t.Errorf("with force-delete=%q, the deletion is passed on: %t", forced, owners.asked)
		}
	}
}

// With the policy Orphan, kcp would otherwise delete the objects that still name the instance.
func TestAnInstanceStaysUntilItsDeletionIsPassedOn(t *testing.T) {
	s := newStepped(t)
	s.config.Owners = &askedOwners{err: plane.ErrIncomplete}
	s.store(instance("c", "a", "1"))
	s.must(s.stored.Delete(t.Context(), steppedKey))
	if err := s.tryPass(); !errors.Is(err, plane.ErrIncomplete) || s.gone(steppedKey) {
		t.Errorf("got %v, and the instance is gone: %t", err, s.gone(steppedKey))
	}
}
