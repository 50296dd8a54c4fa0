package gc

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAnOrdinaryDeletionReadsNoOtherInstanceAndLeavesNothingInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed()
		b.start(t, testProgram("v1", secretNode))
		time.Sleep(time.Minute)
		kind, key, of := b.kind(testExport), testKey("c", "a"), row(v1alpha1.TargetProvider, "gone")
		of.UID = "child"
		deleted := instance("c", "a", "deleted", of)
		kind.put(deleted)
		b.observed.add(key, version{"deleted", "1"})
		b.observed.add(key, version{"child", "1"})
		reads := b.stored.counted(&b.stored.reads)

		kind.instanceDeleted(deleted)
		if b.candidates.next().IsZero() {
			t.Fatal("the sweep doesn't check the child")
		}
		time.Sleep(time.Minute)
		if more := b.stored.counted(&b.stored.reads) - reads; more != 0 || !b.candidates.next().IsZero() {
			t.Errorf("all instances were read %d times, and the next sweep is at %s", more, b.candidates.next())
		}
		if versions, names := b.observed.versions.Len(), len(kind.index.named); versions+names != 0 {
			t.Errorf("%d versions and %d names are left", versions, names)
		}
	})
}

func TestTheIndexFindsAllInstancesOfAName(t *testing.T) {
	x := newIndex(testExport)
	for _, uid := range []string{"first", "second", "second", "third"} {
		x.put(instance("c", "a", uid))
	}
	x.put(instance("d", "a", "other"))
	x.remove("first")
	if got := x.uidsOf(testKey("c", "a")); !slices.Equal(got, []types.UID{"second", "third"}) {
		t.Errorf("got %v", got)
	}
}

func TestTheResyncSpreadsItsPassesEvenly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const instances = 3000 // five a second, or fifty in each part
		b := newBed()
		b.InstanceController.config.Resync = DefaultResync
		for i := range instances {
			b.stored.put(instance("c", strconv.Itoa(i), strconv.Itoa(i)))
		}
		b.start(t, testProgram("v1"))
		time.Sleep(30 * time.Second)
		began := len(b.composer.passes())
		for range 100 {
			before := len(b.composer.passes())
			time.Sleep(time.Second)
			if passes := len(b.composer.passes()) - before; passes > 30 {
				t.Fatalf("%d passes in one second", passes)
			}
		}
		if passes := len(b.composer.passes()) - began; passes < 250 {
			t.Errorf("only %d passes in 100 seconds", passes)
		}
	})
}
