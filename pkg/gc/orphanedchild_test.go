package gc

import (
	"errors"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// plainChild holds no data. Its UID is its name.
func plainChild(name, instanceUID string) *unstructured.Unstructured {
	return annotated(child(name, name, "1", "c", instanceUID), v1alpha1.AnnotationInstance, steppedKey.String())
}

func dataChild(name, instanceUID string) *unstructured.Unstructured {
	return annotated(plainChild(name, instanceUID), v1alpha1.AnnotationHoldsData, string(v1alpha1.DataHeld))
}

func TestTheSweepKeepsSomeChildrenOfAnAbsentInstanceUntilTheyAreDeletedByName(t *testing.T) {
	restored, nested := plainChild("x", "absent"), plainChild("x", "absent")
	restored.SetManagedFields(nil)
	nested.SetFinalizers([]string{v1alpha1.Finalizer})
	nested.Object["status"] = instance("c", "x", "x").Object["status"]
	for name, c := range map[string]struct {
		child *unstructured.Unstructured
		kept  v1alpha1.Kept
	}{
		"data":               {dataChild("x", "absent"), v1alpha1.KeptData},
		"protected":          {annotated(plainChild("x", "absent"), v1alpha1.AnnotationInstanceProtected, "true"), v1alpha1.KeptProtected},
		"restored from YAML": {restored, v1alpha1.KeptCopy},
		"a nested instance":  {nested, v1alpha1.KeptData},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStepped(t)
			s.addChild(testGVR, c.child)
			s.sweepNow()
			s.wantSwept()
			s.wantOrphan("x", v1alpha1.CauseInstanceAbsent, c.kept)

			s.deleteOrphan("x")
			s.sweepNow()
			s.wantSwept("x")
		})
	}
}

func TestTheSweepReleasesAChildWhosePolicyKeepsIt(t *testing.T) {
	s := newStepped(t)
	kept := annotated(plainChild("x", "absent"), v1alpha1.AnnotationDeletionPolicy, string(v1alpha1.DeletionRetain))
	s.addChild(testGVR, kept)
	s.sweepNow()
	live, err := s.shared.Get(t.Context(), placeOf(testGVR, kept))
	s.must(err)
	if engine.Marked(live) || live.GetAnnotations()[v1alpha1.AnnotationRetained] == "" {
		t.Errorf("got %v, want it to be released and retained", live)
	}
}

func TestTheSweepDeletesNothingInAConsumersWorkspace(t *testing.T) {
	s, object := newStepped(t), annotated(plainChild("x", "absent"), v1alpha1.AnnotationCluster, "c")
	object.SetLabels(labels.Merge(object.GetLabels(), labels.Set{v1alpha1.LabelProviderCluster: testExport.Cluster.String()}))
	s.shared.objects[placeOf(testGVR, object)] = object
	s.kind(testExport).checkChild(planeResource{target: v1alpha1.TargetConsumer, gvr: testGVR}, watch.Added, object)
	s.sweepNow()
	s.deleteOrphan("x")
	s.sweepNow()
	s.wantSwept()
	s.wantOrphan("x", v1alpha1.CauseInstanceAbsent, v1alpha1.KeptConsumer)
}

func TestAnOrphanNamesThePolicyThatKeepsItsChild(t *testing.T) {
	s := newStepped(t)
	s.addChild(testGVR, annotated(dataChild("kept", "absent"), v1alpha1.AnnotationDeletionPolicy, string(v1alpha1.DeletionRetain)))
	s.addChild(testGVR, dataChild("plain", "absent"))
	s.sweepNow()
	for uid, want := range map[types.UID]v1alpha1.DeletionPolicy{"kept": v1alpha1.DeletionRetain, "plain": ""} {
		if got := s.config.Orphans.Get(orphan.ID{Export: testExport, UID: uid}).Spec.Child.DeletionPolicy; got != want {
			t.Errorf("the Orphan of %s has the policy %q, want %q", uid, got, want)
		}
	}
}

func TestAReportEndsIfItsObjectHasGoneWhileThereWasNoBinding(t *testing.T) {
	s, object := newStepped(t), annotated(plainChild("x", "absent"), v1alpha1.AnnotationCluster, "c")
	object.SetLabels(labels.Merge(object.GetLabels(), labels.Set{v1alpha1.LabelProviderCluster: testExport.Cluster.String()}))
	s.shared.objects[placeOf(testGVR, object)] = object
	s.kind(testExport).checkChild(planeResource{target: v1alpha1.TargetConsumer, gvr: testGVR}, watch.Added, object)
	s.sweepNow()
	s.wantOrphan("x", v1alpha1.CauseInstanceAbsent, v1alpha1.KeptConsumer)
	s.candidates.take()

	delete(s.shared.objects, placeOf(testGVR, object))
	s.BindingChanged(testExport, "c", true)
	s.must(s.sweepExport(t.Context(), testExport, s.candidates.take()[testExport]))
	s.wantOrphan("x", "", "")
}

func TestTheSweepKeepsTheChildOfAnInstanceWhoseEventIsLate(t *testing.T) {
	s := newStepped(t)
	s.stored.put(instance("c", "a", "1", row(v1alpha1.TargetProvider, "x")))
	s.addChild(testGVR, plainChild("x", "1"))
	if err := s.trySweep(); !errors.Is(err, errUnconfirmed) {
		t.Errorf("got %v, want %v", err, errUnconfirmed)
	}
	s.wantSwept()
}

func TestTheSweepKeepsTheChildrenOfAnAPIThatIsNotServed(t *testing.T) {
	for _, isLoading := range []bool{true, false} {
		s := newStepped(t)
		s.addChild(testGVR, plainChild("x", "1"))
		s.Stop(testExport)
		s.config.IsLoading = func(v1alpha1.ExportKey) bool { return isLoading }
		s.sweepNow()
		s.wantSwept()
	}
}

func TestTheSweepKeepsTheUnlistedChildrenOfAGuardedInstance(t *testing.T) {
	for name, c := range map[string]struct {
		parent *unstructured.Unstructured
		kept   v1alpha1.Kept
	}{
		"held":      {heldAfterRestore(instance("c", "a", "1")), v1alpha1.KeptPaused},
		"paused":    {annotated(instance("c", "a", "1"), v1alpha1.AnnotationPaused, "true"), v1alpha1.KeptPaused},
		"protected": {annotated(instance("c", "a", "1"), v1alpha1.AnnotationProtected, "true"), v1alpha1.KeptProtected},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStepped(t)
			s.store(c.parent)
			s.addChild(testGVR, plainChild("x", "1"))
			s.sweepNow()
			s.wantSwept()
			s.wantOrphan("x", v1alpha1.CauseNotInInventory, c.kept)
		})
	}
}

func TestTheSweepKeepsAChildThatPruningHasKept(t *testing.T) {
	s, parent, kept := newStepped(t), instance("c", "a", "1"), row(v1alpha1.TargetProvider, "x")
	kept.UID, kept.State, kept.Cause = "x", v1alpha1.StateOrphaned, v1alpha1.CauseInstanceChanged
	s.must(engine.SetComposition(parent, v1alpha1.Composition{Resources: []v1alpha1.ComposedResource{kept}}))
	s.store(parent)
	s.addChild(testGVR, plainChild("x", "1"))
	s.kind(testExport).checkChildrenOf(parent, inventory(parent))
	s.sweepNow()
	s.wantSwept()
	s.wantOrphan("x", v1alpha1.CauseReferenceChanged, v1alpha1.KeptData)
}

func TestTheChildOfASuccessorIsNoOrphanWhileARestoredInstanceListsIt(t *testing.T) {
	s, successor := newStepped(t), instance("c", "a", "2")
	successor.SetCreationTimestamp(metav1.Now())
	s.store(instance("c", "a", "1", row(v1alpha1.TargetProvider, "listed")))
	for _, name := range []string{"listed", "unlisted"} {
		s.addChild(testGVR, annotated(plainChild(name, "2"), v1alpha1.AnnotationCounter, deletion.CounterMark(successor, 1)))
	}
	s.sweepNow()
	s.wantSwept("unlisted")
	s.wantOrphan("listed", "", "")
}

func TestTheChildOfALostInstanceIsNoOrphanWhileTheNextOneIsHeld(t *testing.T) {
	for hold, swept := range map[string][]string{"k1": nil, "": {"listed"}} {
		s, next, untaken := newStepped(t), instance("c", "a", "2"), row(v1alpha1.TargetProvider, "listed")
		untaken.UID = ""
		s.must(engine.SetComposition(next, v1alpha1.Composition{Hold: hold, Resources: []v1alpha1.ComposedResource{untaken}}))
		s.store(next)
		s.addChild(testGVR, annotated(plainChild("listed", "1"), v1alpha1.AnnotationCounter, deletion.CounterMark(instance("c", "a", "1"), 1)))
		s.sweepNow()
		s.wantSwept(swept...)
	}
}

func TestAnOrphanEndsAsSoonAsAHeldInstanceAwaitsIt(t *testing.T) {
	s := newStepped(t)
	s.addChild(testGVR, annotated(dataChild("listed", "1"), v1alpha1.AnnotationCounter, deletion.CounterMark(instance("c", "a", "1"), 1)))
	s.sweepNow()
	s.wantOrphan(uidOf("listed"), v1alpha1.CauseInstanceAbsent, v1alpha1.KeptData)
	next := heldAfterRestore(instance("c", "a", "2", row(v1alpha1.TargetProvider, "listed")))
	s.store(next)
	s.candidates.take()
	s.kind(testExport).checkChildrenOf(next, inventory(next))
	s.must(s.sweepExport(t.Context(), testExport, s.candidates.take()[testExport]))
	s.wantOrphan(uidOf("listed"), "", "")
}

func TestUnlistedDataOnlyGoesWithAnInstanceWhoseUserMeansIt(t *testing.T) {
	for name, c := range map[string]struct {
		parent  *unstructured.Unstructured
		unbound bool
		want    []string
	}{
		"deleted":  {parent: instance("c", "a", "1"), want: []string{"disk", "protected"}},
		"unbound":  {parent: instance("c", "a", "1"), unbound: true, want: []string{"disk"}},
		"held":     {parent: heldAfterRestore(instance("c", "a", "1"))},
		"unsaved":  {parent: withLastSteps(instance("c", "a", "1"), v1alpha1.BeforeDeletionSucceeded)},
		"retained": {parent: annotated(instance("c", "a", "1"), v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionRetain))},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStepped(t)
			s.store(c.parent)
			s.addChild(testGVR, dataChild("disk", "1"))
			s.addChild(testGVR, annotated(plainChild("protected", "1"), v1alpha1.AnnotationInstanceProtected, "true"))
			s.sweepNow()
			if c.unbound {
				s.BindingDeleting(testExport, "c", "only", false)
				s.setBound(false)
			} else {
				s.must(s.stored.Delete(t.Context(), steppedKey))
			}
			s.pass()
			s.wantGone()
			s.sweepNow()
			s.wantSwept(c.want...)
		})
	}
}

func withLastSteps(parent *unstructured.Unstructured, phase v1alpha1.BeforeDeletionPhase) *unstructured.Unstructured {
	made := composition(parent)
	made.BeforeDeletion = &v1alpha1.BeforeDeletionStatus{Phase: phase}
	if err := engine.SetComposition(parent, made); err != nil {
		panic(err)
	}
	return parent
}

func TestAReportEndsWithItsExportAndOtherOrphansStay(t *testing.T) {
	s := newStepped(t)
	reported := annotated(plainChild("reported", "absent"), logicalcluster.AnnotationKey, "c")
	reported.SetLabels(labels.Merge(reported.GetLabels(), labels.Set{v1alpha1.LabelProviderCluster: testExport.Cluster.String()}))
	s.shared.objects[placeOf(testGVR, reported)] = reported
	s.kind(testExport).checkChild(planeResource{target: v1alpha1.TargetConsumer, gvr: testGVR}, watch.Added, reported)
	s.addChild(testGVR, dataChild("disk", "absent"))
	s.sweepNow()
	s.wantOrphan("reported", v1alpha1.CauseInstanceAbsent, v1alpha1.KeptConsumer)
	s.candidates.take()

	s.Stop(testExport)
	s.must(s.sweepExport(t.Context(), testExport, s.candidates.take()[testExport]))
	s.wantOrphan("reported", "", "")
	s.wantOrphan("disk", v1alpha1.CauseInstanceAbsent, v1alpha1.KeptData)
	s.wantSwept()
}

func TestUnlistedDataStaysIfTheOwnOrTheCurrentRevisionRetainsIt(t *testing.T) {
	for _, retaining := range []string{"own", "current"} {
		t.Run(retaining, func(t *testing.T) {
			programs := map[string]*engine.Program{"own": testProgram("v1", secretNode), "current": testProgram("v2", secretNode)}
			programs[retaining].DataPolicy = &v1alpha1.DataPolicy{Default: v1alpha1.DeletionRetain}
			s, parent := newStepped(t), instance("c", "a", "1")
			s.Serve(testExport, registry.NewPrograms(programs["current"], nil, earlier{programs["own"]}), s.stored)
			s.must(engine.SetComposition(parent, v1alpha1.Composition{GraphRevision: 1}))
			s.store(parent)
			s.addChild(testGVR, dataChild("disk", "1"))
			s.sweepNow()
			s.must(s.stored.Delete(t.Context(), steppedKey))
			s.pass()
			s.wantGone()
			s.sweepNow()
			s.wantSwept()
		})
	}
}
