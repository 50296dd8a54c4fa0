package gc

import (
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/deletion"
)

var helmReleases = schema.GroupVersionResource{Group: "helm.toolkit.fluxcd.io", Version: "v2", Resource: "helmreleases"}

// leaveClaimOfRelease records the claims of the release wiki. It has a StatefulSet, a claim that Helm keeps, and one that it deletes.
func leaveClaimOfRelease(t *testing.T) (s *stepped, wiki deletion.Child) {
	t.Helper()
	s = newStepped(t)
	installed := func(gvr schema.GroupVersionResource, name string) *unstructured.Unstructured {
		object := s.addObject(gvr, "default", name)
		object.SetLabels(map[string]string{"helm.toolkit.fluxcd.io/name": "wiki", "helm.toolkit.fluxcd.io/namespace": "default"})
		return object
	}
	installed(workloads.StatefulSets, "db").Object["spec"] = map[string]any{"volumeClaimTemplates": []any{map[string]any{"metadata": map[string]any{"name": "data"}}}}
	installed(volumeClaims, "uploads")
	cache := installed(volumeClaims, "cache")
	s.addObject(volumeClaims, "default", "data-db-0")
	live := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": helmReleases.GroupVersion().String(), "kind": "HelmRelease", "metadata": map[string]any{"namespace": "default", "name": "wiki", "uid": "wiki"},
	}}
	key := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: helmReleases.GroupResource(), Namespace: "default", Name: "wiki"}
	wiki = deletion.Child{ObjectKey: key, Instance: steppedKey, InstanceUID: "gone"}
	s.must(s.Neighbours().RecordClaims(t.Context(), wiki, live))
	delete(s.shared.objects, placeOf(volumeClaims, cache)) // Flux deletes this one, and leaves the other
	return s, wiki
}

func TestTheClaimsOfAReleaseAreOrphansUntilAnotherTakesThemBack(t *testing.T) {
	var later metav1.Time
	for name, c := range map[string]struct {
		then func(*stepped)
		want int
	}{
		"its StatefulSet has outlived it": {func(*stepped) {}, 2},
		"it is being deleted":             {func(s *stepped) { s.addObject(helmReleases, "default", "wiki").SetDeletionTimestamp(&later) }, 2},
		"a new one is being installed": {func(s *stepped) {
			delete(s.shared.objects, placeOf(workloads.StatefulSets, s.addObject(workloads.StatefulSets, "default", "db")))
			s.addObject(helmReleases, "default", "wiki").SetCreationTimestamp(later)
		}, 1},
		"a new one is installed": {func(s *stepped) {
			s.addObject(workloads.StatefulSets, "default", "db").SetCreationTimestamp(later)
			s.addObject(helmReleases, "default", "wiki").SetCreationTimestamp(later)
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				later = metav1.NewTime(time.Now().Add(time.Minute))
				s, wiki := leaveClaimOfRelease(t)
				c.then(s)
				time.Sleep(2 * passTimeout)
				s.Neighbours().LeftClaims(wiki)
				s.sweepNow()
				if got := s.Neighbours().LeftClaims(wiki); len(got) != c.want {
					t.Errorf("a new release of that name would get %d recorded claims, want %d", len(got), c.want)
				}
				s.wantSwept()
			})
		})
	}
}
