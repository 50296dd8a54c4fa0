package compose_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// neighbourhood is what other instances have, or have left.
type neighbourhood struct {
	deletion.NoNeighbours
	occupied bool
	err      error
	claims   []v1alpha1.OrphanInstance
}

func (n neighbourhood) IsOccupied(context.Context, deletion.Child) (bool, error) {
	return n.occupied, n.err
}
func (n neighbourhood) LeftClaims(deletion.Child) []v1alpha1.OrphanInstance { return n.claims }

// recordedReleases has the names of the children that stay.
type recordedReleases struct {
	deletion.NoNeighbours
	names sync.Map
}

func (r *recordedReleases) RecordRelease(_ context.Context, child deletion.Child) error {
	r.names.Store(child.Name, true)
	return nil
}

func (r *recordedReleases) has(name string) bool {
	_, found := r.names.Load(name)
	return found
}

func TestANamespaceWaitsWhileAnotherInstanceSavesDataInIt(t *testing.T) {
	f := newFixture(t, strings.Replace(housed, "POLICY", "Delete", 1), map[string]any{"size": "house"})
	f.write()
	f.composer.Neighbours = neighbourhood{err: deletion.ErrBeingSaved}
	done := f.teardown()
	if house := rows(t, f.store.get())["house"]; done || house[0].Reason != v1alpha1.ReasonBeforeDeletionRunning {
		t.Fatalf("the teardown is done: %t, and leaves %+v", done, house)
	}
	f.composer.Neighbours = neighbourhood{}
	f.teardown()
	house, err := f.client.CoreV1().Namespaces().Get(t.Context(), f.consumerNamespace+"-house", metav1.GetOptions{})
	f.succeeds(err)
	if house.DeletionTimestamp == nil {
		t.Error("the namespace stays although the data is saved")
	}
}

func TestATeardownKeepsANamespaceThatOthersMayNeed(t *testing.T) {
	for _, others := range []neighbourhood{{occupied: true}, {err: errors.New("etcd is down")}} {
		f := newFixture(t, strings.Replace(housed, "POLICY", "Delete", 1), map[string]any{"size": "house"})
		f.write()
		f.composer.Neighbours = others
		done := f.teardown()
		house, err := f.client.CoreV1().Namespaces().Get(t.Context(), f.consumerNamespace+"-house", metav1.GetOptions{})
		f.succeeds(err)
		if house.DeletionTimestamp != nil || done != others.occupied {
			t.Errorf("%+v: the namespace is deleted at %v, and the teardown is done: %t", others, house.DeletionTimestamp, done)
		}
	}
}

func TestAStatefulSetOnlyGetsVolumesThatWereLeftForItsNamespace(t *testing.T) {
	f := newFixture(t, `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org}
  resources:
  - id: server
    target: host
    template:
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: server, namespace: PROVIDER}
      spec:
        selector: {matchLabels: {app: db}}
        template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: db}]}}
`, map[string]any{})
	stored := f.store.get()
	f.succeeds(deletion.SetNamespace(stored, "present"))
	f.store.put(stored)
	for of, rejection := range map[v1alpha1.OrphanInstance]string{
		{Cluster: "other", Namespace: f.consumerNamespace}:                                    "volumes of another instance",
		{Cluster: consumer.String(), Namespace: "other"}:                                      "volumes of another instance",
		{Cluster: consumer.String(), Namespace: f.consumerNamespace, NamespaceUID: "earlier"}: v1alpha1.AnnotationTakeBack + "=present",
	} {
		f.composer.Neighbours = neighbourhood{claims: []v1alpha1.OrphanInstance{of}}
		f.expectConflictAbout(rejection)
	}
	f.composer.Neighbours = neighbourhood{claims: []v1alpha1.OrphanInstance{{Cluster: consumer.String(), Namespace: f.consumerNamespace, NamespaceUID: "present"}}}
	f.admit()
}
