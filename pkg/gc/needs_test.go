package gc

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

var disksGVR = schema.GroupVersionResource{Version: "v1", Resource: "persistentvolumeclaims"}

func ofNode(node string, child *unstructured.Unstructured) *unstructured.Unstructured {
	child.SetLabels(labels.Merge(child.GetLabels(), labels.Set{v1alpha1.LabelNode: node}))
	return child
}

// withSecretsOfDisks has the Secrets of an absent instance. Its disks read copy and pass, and not idle.
func withSecretsOfDisks(t *testing.T) *stepped {
	s, at, source := newStepped(t), v1alpha1.TargetProvider, []v1alpha1.NodeID{"source"}
	s.Serve(testExport, only(testProgram("v2",
		engine.Node{ID: "source", Target: v1alpha1.TargetConsumer, GVR: testGVR, External: true},
		engine.Node{ID: "copy", Target: at, GVR: testGVR, DependsOn: source},
		engine.Node{ID: "idle", Target: at, GVR: testGVR, DependsOn: source},
		engine.Node{ID: "pass", Target: at, GVR: testGVR, Generated: []engine.GeneratedKey{{Name: "key"}}, Data: new(true)},
		engine.Node{ID: "disk", Target: at, GVR: disksGVR, DependsOn: []v1alpha1.NodeID{"copy", "pass"}},
	)), s.stored)
	s.addChild(testGVR, ofNode("copy", plainChild("copy", "absent")))
	s.addChild(testGVR, ofNode("idle", plainChild("idle", "absent")))
	s.addChild(testGVR, ofNode("pass", dataChild("pass", "absent")))
	return s
}

// settle sweeps until the records of deleted orphans are gone, and their Secrets have been checked.
func (s *stepped) settle() {
	for range 3 {
		s.sweepNow()
	}
}

func TestTheSecretsOfOrphansGoWithTheLastOfThem(t *testing.T) {
	s := withSecretsOfDisks(t)
	s.addChild(disksGVR, ofNode("disk", dataChild("a", "absent")))
	s.addChild(disksGVR, ofNode("disk", dataChild("b", "absent")))
	s.settle()
	s.wantSwept("idle")
	s.wantOrphan("copy", v1alpha1.CauseInstanceAbsent, deletion.KeptNeeded)

	s.deleteOrphan("a")
	s.settle()
	s.wantSwept("a", "idle")

	s.deleteOrphan("b")
	s.settle()
	s.wantSwept("a", "b", "copy", "idle", "pass")
}

func TestADeletedOrphanOfASecretSaysThatItWaitsForTheData(t *testing.T) {
	s := withSecretsOfDisks(t)
	s.addChild(disksGVR, ofNode("disk", dataChild("a", "absent")))
	s.settle()
	s.deleteOrphan("pass")
	s.settle()
	s.wantOrphan("pass", v1alpha1.CauseInstanceAbsent, deletion.KeptNeeded)
	s.wantSwept("idle")

	s.deleteOrphan("a")
	s.settle()
	s.wantSwept("a", "copy", "idle", "pass")
}

func TestOnlyACopyGoesWithDataThatHasVanished(t *testing.T) {
	s, disk := withSecretsOfDisks(t), ofNode("disk", dataChild("a", "absent"))
	s.config.OrphanGracePeriod = time.Hour
	s.addChild(disksGVR, disk)
	s.settle()

	delete(s.shared.objects, placeOf(disksGVR, disk))
	s.kind(testExport).checkChild(planeResource{target: v1alpha1.TargetProvider, gvr: disksGVR}, watch.Deleted, disk)
	for range 2 { // without a look at all records: the Secret has no event
		s.must(s.sweepExport(t.Context(), testExport, s.candidates.take()[testExport]))
	}
	s.wantSwept("copy")
	s.wantOrphan("pass", v1alpha1.CauseInstanceAbsent, v1alpha1.KeptData)
}

func TestTheSweepReleasesSecretsWithTheirData(t *testing.T) {
	s := withSecretsOfDisks(t)
	s.addChild(disksGVR, annotated(ofNode("disk", dataChild("a", "absent")), v1alpha1.AnnotationDeletionPolicy, "Retain"))
	s.settle()
	s.deleteOrphan("copy")
	s.settle()
	s.deleteOrphan("a")
	s.settle()
	s.wantSwept("idle")
	for name, retained := range map[string]string{"copy": "", "pass": "true"} {
		live, err := s.shared.Get(t.Context(), placeOf(testGVR, plainChild(name, "absent")))
		s.must(err)
		if engine.Marked(live) || live.GetAnnotations()[v1alpha1.AnnotationRetained] != retained {
			t.Errorf("got %v, want it to be released with retained=%q", live, retained)
		}
	}
}

func TestDataOfARemovedResourceKeepsAllSecretsThatItMayRead(t *testing.T) {
	s := withSecretsOfDisks(t)
	s.addChild(disksGVR, ofNode("removed", dataChild("a", "absent")))
	s.settle()
	s.wantSwept()

	s.deleteOrphan("a")
	s.settle()
	s.wantSwept("a", "copy", "idle")
}
