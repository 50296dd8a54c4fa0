package gc

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// leaveClaim has the claim data-db-0, which has outlived the StatefulSet db.
func leaveClaim(t *testing.T) (s *stepped, claim *unstructured.Unstructured) {
	s = newStepped(t)
	claim = s.addObject(volumeClaims, "default", "data-db-0")
	s.addObject(volumeClaims, "default", "data-db-other-0")
	set := &unstructured.Unstructured{}
	s.must(yaml.Unmarshal([]byte(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {namespace: default, name: db},
  spec: {selector: {}, volumeClaimTemplates: [{metadata: {name: data}}]}}`), set))
	at := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: deletion.StatefulSets, Namespace: "default", Name: "db"}
	s.must(s.Neighbours().RecordClaims(t.Context(), deletion.Child{ObjectKey: at, Instance: steppedKey, InstanceUID: "1"}, set))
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

func TestDeletingItsOrphanSparesAVolumeThatIsUsedAgain(t *testing.T) {
	sets := deletion.StatefulSets.WithVersion("v1")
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
