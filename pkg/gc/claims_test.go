package gc

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// leaveClaim has the claim data-db-0, which has outlived the StatefulSet db.
func leaveClaim(t *testing.T) (s *stepped, claim *unstructured.Unstructured) {
	s = newStepped(t)
	claim = s.addObject(volumeClaims, "default", "data-db-0")
	s.addObject(volumeClaims, "default", "data-db-other-0")
	set := &unstructured.Unstructured{}
	s.must(yaml.Unmarshal([]byte(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {namespace: default, name: db},
  spec: {selector: {}, volumeClaimTemplates: [{metadata: {name: data}}]}}`), set))
	at := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: workloads.StatefulSets.GroupResource(), Namespace: "default", Name: "db"}
	s.must(s.Neighbours().RecordClaims(t.Context(), deletion.Child{ObjectKey: at, Instance: steppedKey, InstanceUID: "gone"}, set))
	s.wantOrphan("data-db-0", v1alpha1.CauseStatefulSetDeleted, v1alpha1.KeptData)
	return s, claim
}

func TestTheVolumesOfAStatefulSetAreOnlyDeletedByName(t *testing.T) {
	s, _ := leaveClaim(t)
	s.wantOrphan("data-db-other-0", "", "")
	s.sweepNow()
	s.wantSwept()

	s.deleteOrphan("data-db-0")
	s.sweepNow()
	s.wantSwept("data-db-0")
}

func TestARestoredClaimWithoutLabelsBecomesAnOrphanToo(t *testing.T) {
	for _, replicas := range []string{"0", "1"} {
		s := newStepped(t)
		s.addObject(volumeClaims, "default", "data-db-0")
		set := &unstructured.Unstructured{}
		s.must(yaml.Unmarshal([]byte(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {namespace: default, name: db},
  spec: {replicas: `+replicas+`, selector: {matchLabels: {app: db}}, volumeClaimTemplates: [{metadata: {name: data}}]}}`), set))
		at := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: workloads.StatefulSets.GroupResource(), Namespace: "default", Name: "db"}
		s.must(s.Neighbours().RecordClaims(t.Context(), deletion.Child{ObjectKey: at, Instance: steppedKey, InstanceUID: "gone"}, set))
		s.wantOrphan("data-db-0", v1alpha1.CauseStatefulSetDeleted, v1alpha1.KeptData)
	}
}

func TestDeletingItsOrphanSparesAVolumeThatIsUsedAgain(t *testing.T) {
	sets := workloads.StatefulSets.GroupResource().WithVersion("v1")
	for name, use := range map[string]func(*stepped, *unstructured.Unstructured){
		"another claim has its name":     func(_ *stepped, claim *unstructured.Unstructured) { claim.SetUID("another") },
		"an instance has adopted it":     func(_ *stepped, claim *unstructured.Unstructured) { claim.SetLabels(plainChild("x", "2").GetLabels()) },
		"its StatefulSet is still there": func(s *stepped, _ *unstructured.Unstructured) { s.addObject(sets, "default", "db") },
		"there is a new StatefulSet": func(s *stepped, _ *unstructured.Unstructured) {
			s.addObject(sets, "default", "db").SetCreationTimestamp(metav1.NewTime(time.Now().Add(time.Minute)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, claim := leaveClaim(t)
			use(s, claim)
			s.deleteOrphan("data-db-0")
			s.sweepNow()
			s.wantSwept()
		})
	}
}

// withPasswordOfClaim has the generated Secret of an absent instance, which the StatefulSet of the claim data-db-0 has read.
func withPasswordOfClaim(t *testing.T) *stepped {
	s, _ := leaveClaim(t)
	s.Serve(testExport, only(testProgram("v2",
		engine.Node{ID: "pass", Target: v1alpha1.TargetHost, GVR: testGVR, Generated: []engine.GeneratedKey{{Name: "key"}}, Data: new(true)},
		engine.Node{ID: "db", Target: v1alpha1.TargetHost, GVR: workloads.StatefulSets.GroupResource().WithVersion("v1"), DependsOn: []v1alpha1.NodeID{"pass"}},
	)), s.stored)
	secret := annotated(ofNode("pass", dataChild("pass", "gone")), v1alpha1.AnnotationInstance, steppedKey.String())
	secret.SetLabels(labels.Merge(secret.GetLabels(), labels.Set{
		v1alpha1.LabelProviderCluster: testExport.Cluster.String(), v1alpha1.LabelInstallation: s.config.Installation,
	}))
	s.shared.objects[placeOf(testGVR, secret)] = secret
	s.kind(testExport).checkChild(planeResource{target: v1alpha1.TargetHost, gvr: testGVR}, watch.Added, secret)
	s.settle()
	s.wantOrphan("pass", v1alpha1.CauseInstanceAbsent, v1alpha1.KeptData)
	return s
}

func TestThePasswordOfAVolumeOnlyGoesWithIt(t *testing.T) {
	for _, first := range []types.UID{"pass", ""} {
		s := withPasswordOfClaim(t)
		if first != "" {
			s.deleteOrphan(first)
			s.settle()
			s.wantSwept()
		}
		s.deleteOrphan("data-db-0")
		s.settle()
		s.settle()
		s.wantSwept("data-db-0", "pass")
	}
}

func TestClaimsThatGoWithTheirNamespaceKeepNoSecret(t *testing.T) {
	space := v1alpha1.ComposedResource{ID: "space", Target: v1alpha1.TargetHost, APIVersion: "v1", Resource: "namespaces", Name: "default"}
	retained := space
	retained.DeletionPolicy = v1alpha1.DeletionRetain
	for name, c := range map[string]struct {
		row       v1alpha1.ComposedResource
		isDeleted bool
		want      int
	}{"living": {space, false, 1}, "deleted": {space, true, 0}, "retained": {retained, true, 1}} {
		s, _ := leaveClaim(t)
		parent := instance("c", "parent", "2", c.row)
		if c.isDeleted {
			parent.SetDeletionTimestamp(new(metav1.Now()))
		}
		s.store(parent)
		beside := deletion.Child{ObjectKey: v1alpha1.ObjectKey{Target: v1alpha1.TargetHost}, Instance: steppedKey}
		if got, err := s.Neighbours().SetsWithLeftClaims(t.Context(), beside); len(got) != c.want || err != nil {
			t.Errorf("the Namespace's instance is %s: claims stay of %v, %v", name, got, err)
		}
	}
}
