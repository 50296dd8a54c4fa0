package gc

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

func TestBindingsAreReadOncePerExportForAllConsumers(t *testing.T) {
	t.Parallel()
	b := newBed()
	b.bindings.unknown, b.config.OrphanGracePeriod = false, time.Hour
	for i := range 50 {
		name := fmt.Sprint("c", i)
		b.stored.put(instance(name, name, name))
		if i%2 == 0 {
			b.bindings.bound.Insert(cluster(name))
		}
	}
	b.start(t, testProgram("v1"))
	eventually(t, "those without a binding are orphans", func() bool { return len(b.config.Orphans.All()) == 25 })
	if asked := b.bindings.asked(); asked != 1 {
		t.Errorf("bindings were listed %d times, want once", asked)
	}
	for i := 0; i < 50; i += 2 {
		if b.kind(testExport).index.isUnbound(uidOf(fmt.Sprint("c", i))) {
			t.Errorf("c%d has a binding, and counts as unbound", i)
		}
	}
}

func TestIndexFindsTheInstancesOfAConsumer(t *testing.T) {
	t.Parallel()
	x := newIndex(testExport)
	x.put(stored("c", "a", "1"))
	x.put(stored("c", "b", "2"))
	x.put(stored("d", "a", "3"))
	if keys := x.in("c"); len(keys) != 2 || keys["1"].Cluster != "c" || len(x.in("d")) != 1 {
		t.Errorf("c has %v, d has %v", keys, x.in("d"))
	}
	x.remove("3")
	if consumers := x.consumersWithInstances(); len(consumers) != 1 || consumers[0] != "c" {
		t.Errorf("consumers: %v", consumers)
	}
}

func TestAListFromOneOfSeveralShardsOnlyConfirmsADeletionThatWasSeen(t *testing.T) {
	t.Parallel()
	b := newBed()
	b.config.Kcp = unknownKcp{}
	for _, name := range []string{"moved", "deleted", "succeeded"} {
		b.stored.put(instance(name, name, name))
		b.bindings.bound.Insert(cluster(name))
	}
	b.start(t, testProgram("v1"))
	b.idle(t)
	b.bindings.set("deleted", false)
	b.BindingDeleting(testExport, "succeeded", "old", false) // another binding lasts, so this says nothing about that one
	b.BindingDeleting(testExport, "deleted", "only", false)
	eventually(t, "the instance of the deleted binding goes", func() bool { return b.gone(testKey("deleted", "deleted")) })
	for _, name := range []string{"moved", "succeeded"} {
		b.bindings.set(cluster(name), false)
		eventually(t, name+" is an orphan without a deadline", func() bool {
			record := b.config.Orphans.Get(orphan.ID{Export: testExport, UID: uidOf(name)})
			return record != nil && record.Spec.Kept == v1alpha1.KeptUnproven && record.Spec.DeleteAfter == nil
		})
		if b.idle(t); b.gone(testKey(name, name)) {
			t.Errorf("%s is gone", name)
		}
	}
}

func TestAnAbsentBindingDoesNotEndThePauseOfADeletion(t *testing.T) {
	t.Parallel()
	b := newBed()
	paused := instance("c", "a", "1")
	paused.SetDeletionTimestamp(new(metav1.Now()))
	v1alpha1.Annotate(paused, v1alpha1.AnnotationPaused, "true")
	b.stored.put(paused)
	b.bindings.unknown = false
	b.start(t, testProgram("v1"))
	id := orphan.ID{Export: testExport, UID: "1"}
	eventually(t, "it is kept", func() bool {
		return b.config.Orphans.Get(id) != nil && b.config.Orphans.Get(id).Spec.Kept == v1alpha1.KeptPaused
	})
	if err := b.config.Orphans.Request(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it can be deleted by name", func() bool { return b.gone(testKey("c", "a")) && b.config.Orphans.Get(id) == nil })
}
