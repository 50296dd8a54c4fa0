package gc

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// orphanedChild is a candidate that no plan wants.
type orphanedChild struct {
	candidate
	parent *unstructured.Unstructured // nil if the instance is absent
	row    *v1alpha1.ComposedResource // nil if no inventory lists the child
	at     plane.Plane
	live   *unstructured.Unstructured
	found  plane.Object // in the version that it was read in
	// elsewhere says that it is on another host than its instance, which has or had a child of this name.
	elsewhere bool
}

// read says whether the child still is what it was when it was found.
func (s sweep) read(ctx context.Context, o *orphanedChild) (exists bool, err error) {
	if o.at, err = s.Planes.OnHost(o.export.Host(o.host)).For(ctx, o.target, o.export, o.consumer); err != nil {
		if errors.Is(err, plane.ErrNoSuchHost) || errors.Is(err, plane.ErrHostGone) {
			return false, nil // if the Host comes back, a watch finds the child again
		}
		return false, err
	}
	if o.found = o.object; o.target == v1alpha1.TargetConsumer {
		o.live, err = o.at.Get(ctx, o.object) // the watch reports it again if kcp only hides it
	} else {
		o.live, o.found, err = o.at.Find(ctx, o.object)
	}
	switch {
	case plane.IsGone(err), err != nil && s.isOutOfReach(ctx, o.candidate, err):
		return false, nil
	case err != nil || o.live.GetUID() != o.uid:
		return false, err
	case o.row != nil:
		return engine.IsChildOf(o.instance, o.consumer, *o.row, o.live), nil
	case o.target == v1alpha1.TargetHost && o.live.GetLabels()[v1alpha1.LabelInstallation] != s.Installation && !s.isOlderThanStorage(o.live):
		return false, nil // of another krop
	case o.target != v1alpha1.TargetConsumer && deletion.InheritsMarks(o.live, o.instance, o.parent == nil && o.instanceKey().Name != ""):
		return false, nil
	default:
		return isMarked(o.candidate, o.live) && (o.parent == nil || logicalcluster.From(o.parent) == o.consumer), nil
	}
}

// isOutOfReach says whether the child's plane went with a binding or a provider. If it comes back, a watch finds the child again.
func (s sweep) isOutOfReach(ctx context.Context, c candidate, err error) bool {
	if c.target == v1alpha1.TargetConsumer {
		return !plane.IsTransient(err)
	}
	return c.target == v1alpha1.TargetProvider && apierrors.IsForbidden(err) && s.Kcp.IsAbsent(ctx, c.export.Cluster)
}

func (s sweep) isOlderThanStorage(child metav1.Object) bool {
	return child.GetCreationTimestamp().Time.Before(s.StorageSince)
}

// decide records an orphan, and removes it if the rule says so.
func (s sweep) decide(ctx context.Context, o orphanedChild) (again time.Duration, err error) {
	facts := s.factsOf(o)
	if facts.UserWritable && !s.mayReport(o.candidate) {
		return 0, nil
	}
	if facts, err = siblingsOf(s, o).complete(ctx, facts); err != nil {
		return 0, err
	}
	if fate.IsContainer(o.key().GroupResource) && !facts.NotEmpty {
		if facts.NotEmpty, err = s.neighbours.IsOccupied(ctx, o.child()); errors.Is(err, deletion.ErrBeingSaved) {
			facts.NotEmpty = true
		} else if err != nil {
			return 0, err
		}
	}
	if facts.SharesData, err = s.stillShares(ctx, o); err != nil {
		return 0, err
	}
	if facts, again, err = s.Orphans.Review(ctx, s.recordOf(o, facts.Policy), facts, s.OrphanGracePeriod); err != nil {
		return 0, err
	}
	if err := siblingsOf(s, o).passOn(ctx, facts); err != nil {
		return 0, err
	}
	if deletion.Decide(facts).Verdict == deletion.Delete {
		switch facts.Occupied, err = s.neighbours.ReadContents(ctx, o.child(), o.at); {
		case errors.Is(err, deletion.ErrNewOrphans):
			return sweepDelay, nil
		case err != nil:
			return 0, err
		}
	}
	switch decided := deletion.Decide(facts); decided.Verdict {
	case deletion.Delete:
		if err := s.neighbours.RecordClaims(ctx, o.child(), o.live); err != nil {
			return 0, err
		}
		o.live, err = s.spare(ctx, o)
		if errors.Is(err, reservation.ErrShared) {
			return sweepRetry, reservation.GiveUp(ctx, o.at, o.found, o.live)
		}
		if err != nil {
			return 0, err
		}
		err = deletion.Run(facts, func() error {
			_, err := o.at.Delete(ctx, o.found, plane.DeleteOptions{Preconditions: metav1.Preconditions{UID: &o.uid, ResourceVersion: new(o.live.GetResourceVersion())}})
			return err
		})
		if err == nil {
			swept.Inc()
		}
	case deletion.Release:
		if err := s.neighbours.RecordRelease(ctx, o.child()); err != nil {
			return 0, err
		}
		if err := s.neighbours.ReportRelease(ctx, o.child(), o.live, facts.Data); err != nil {
			return 0, err
		}
		released := engine.Released(o.live, o.instanceKey(), o.instance, facts.Policy)
		_, err = o.at.Update(ctx, o.found.GVR, released, plane.WriteOptions{FieldManager: engine.FieldManager(o.instance)})
	default:
		if s.recorded != nil && decided.Verdict == deletion.Orphan {
			s.recorded()
			return 0, s.Orphans.Await(ctx, s.recordOf(o, facts.Policy))
		}
		if decided.Kept == v1alpha1.KeptNotEmpty {
			again = sweepRetry
		}
		if facts.SharesData {
			again = time.Until(time.Now().Truncate(sharingRetry).Add(sharingRetry)) // all at once, so that one list serves them
		}
		return again, nil
	}
	if err != nil {
		return 0, fmt.Errorf("deleting orphan on plane %s: %w", o.target, err)
	}
	loggerOf(ctx, o.instanceKey()).Info("removed an orphan", "uid", o.instance, "reason", facts.Cause,
		"target", o.target, "child", path.Join(o.object.GVR.GroupResource().String(), o.object.Namespace, o.object.Name))
	return sweepDelay, nil
}

func (s sweep) factsOf(o orphanedChild) deletion.Facts {
	facts := deletion.Facts{Protected: deletion.IsProtected(o.live)}
	facts.Cause, facts.BlueprintPaused, facts.NotEmpty = v1alpha1.CauseInstanceAbsent, s.IsPaused(o.export), s.containsOrphans(o)
	if o.row != nil { // Prune has decided that it stays
		facts = facts.With(fate.OfOrphaned(o.live))
		facts.Cause = o.row.Cause
		if deletion.Decide(facts).Removes() {
			facts.Cause = v1alpha1.CauseReferenceChanged
		}
		return facts
	}
	facts.UserWritable, facts.Copied, facts.OlderThanStorage = o.target == v1alpha1.TargetConsumer, deletion.IsCopy(o.live, o.instance), s.isOlderThanStorage(o.live)
	if o.parent != nil {
		facts.Cause, facts.InstancePaused = v1alpha1.CauseNotInInventory, v1alpha1.PausedBy(o.parent) != "" || deletion.IsHeld(o.parent)
		facts.Protected = facts.Protected || deletion.IsProtected(o.parent)
	}
	class := s.classOf(o)
	if s.isLeftByMove(o, class.Mark) {
		facts.Cause, class = v1alpha1.CauseInstanceMoved, class.IfMoved()
	}
	return facts.With(class)
}

// containsOrphans says whether the orphans of any instance would be deleted together with this one.
func (s sweep) containsOrphans(o orphanedChild) bool {
	isOnPlane := func(other v1alpha1.OrphanSpec) bool { return other.Child.Target == o.target }
	return fate.IsContainer(o.key().GroupResource) && s.Orphans.AnyIn(o.located().Place(), isOnPlane)
}

func (s sweep) mayReport(c candidate) bool {
	return len(s.Orphans.Reports(c.export, c.consumer)) < maxReports
}

// blueprintOf names the blueprint of a child. The kind may be nil: then only the label is known, which may be shortened.
func (k *servedKind) blueprintOf(child metav1.Object) string {
	if k == nil {
		return child.GetLabels()[v1alpha1.LabelBlueprint]
	}
	program, _ := k.current()
	return program.Blueprint
}

func (s sweep) recordOf(o orphanedChild, policy v1alpha1.DeletionPolicy) v1alpha1.OrphanSpec {
	spec := orphan.Of(o.export, s.kind.blueprintOf(o.live))
	spec.Instance = orphanInstance(o.instanceKey(), o.instance)
	spec.Message = engine.Truncated(o.live.GetAnnotations()[v1alpha1.AnnotationKeptBecause])
	spec.Child = &v1alpha1.OrphanChild{
		Target: o.target, Host: o.host, APIVersion: o.found.GVR.GroupVersion().String(), Kind: o.live.GetKind(), Resource: o.object.GVR.Resource,
		Namespace: o.object.Namespace, Name: o.object.Name, UID: o.uid,
	}
	if policy.Keeps() {
		spec.Child.DeletionPolicy = policy
	}
	return spec
}

func (o orphanedChild) child() deletion.Child {
	return deletion.Child{
		ObjectKey: o.key(), Host: o.host, Instance: o.instanceKey(), InstanceUID: o.instance,
		NamespaceUID: types.UID(o.live.GetAnnotations()[v1alpha1.AnnotationNamespaceUID]),
	}
}

// instanceKey has no name if the instance is absent, and the child doesn't name it.
func (o orphanedChild) instanceKey() v1alpha1.InstanceKey {
	if o.parent != nil {
		return registry.KeyOf(o.export, o.parent)
	}
	key := v1alpha1.InstanceKey{Export: o.export, Cluster: o.consumer}
	named, ok := strings.CutPrefix(o.live.GetAnnotations()[v1alpha1.AnnotationInstance], strings.TrimSuffix(key.String(), "/"))
	if namespace, name, _ := strings.Cut(named, "/"); ok && len(validation.IsDNS1123Subdomain(name)) == 0 && (namespace == "" || len(validation.IsDNS1123Label(namespace)) == 0) {
		key.Namespace, key.Name = namespace, name
	}
	return key
}
