package gc

import (
	"testing"

	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/storage/leases"
)

func TestAnOrphanWhoseVersionWasDroppedIsDeletedInAnother(t *testing.T) {
	t.Parallel()
	b, of := sweepBed(t)
	b.shared.serves = []string{"v2"}
	orphan := child("orphan", "u", "1", "c", "dead")
	served := of.gvr
	served.Version = "v2"
	b.shared.objects[plane.Object{GVR: served, Namespace: "default", Name: "orphan"}] = orphan
	b.sources.tell(of, watch.Added, orphan)
	eventually(t, "it is deleted", func() bool { return !b.shared.has("orphan") })
}

func TestOrphanCandidatesOfAnotherReplicaAreLeftToIt(t *testing.T) {
	t.Parallel()
	b := newBed()
	replicas := leases.New(nil, "", "")
	b.InstanceController.config.Leases = replicas
	replicas.Subscribe(b.gained)
	own(replicas, "witness")
	if replicas.Owns("c") {
		t.Fatal("both clusters are in one slice")
	}
	b.start(t, testProgram("v1", secretNode))
	of := planeResource{target: v1alpha1.TargetProvider, gvr: testGVR}
	eventually(t, "children are watched", func() bool { return b.sources.isOpen(of) })
	orphan := child("orphan", "u", "1", "c", "dead")
	b.place(of, orphan)
	b.swept(t, of)
	if len(b.config.Orphans.Unlisted(testExport, "c")) != 0 || !b.shared.has("orphan") {
		t.Error("another replica's orphan is remembered, or was deleted")
	}

	own(replicas, "witness", "c")
	eventually(t, "with the cluster gained, children are listed anew", func() bool { return b.sources.started(of) == 2 })
	b.sources.tell(of, watch.Added, orphan) // as that list does
	eventually(t, "the orphan is deleted", func() bool { return !b.shared.has("orphan") })
	eventually(t, "one watch is left", func() bool { return b.sources.ended(of) == 1 })
}
