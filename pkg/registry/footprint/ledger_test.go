package footprint

import (
	"maps"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

func TestAWriteCountsOnceWheneverItsEventArrives(t *testing.T) {
	key := etcd.ObjectKey{Cluster: "one", Name: "a"}
	// The object has 10 bytes at revision 1, is written with 50 at revision 2, and is deleted at revision 3.
	for eventsBefore, want := range []int64{50, 50, 50, 0} {
		l, sizes := &newBudget(Config{}, &Heap{}).ledger, []int64{10, 50, 0}
		for i := range eventsBefore {
			l.observe(key, measured{bytes: sizes[i]}, int64(i+1))
		}
		l.settle(&grant{key: key, payer: key.Cluster, bytes: 50}, 2)
		for i := eventsBefore; i < len(sizes); i++ {
			if got := l.sumOf(key.Cluster); got != want {
				t.Errorf("settled after %d events: %d bytes before event %d, want %d", eventsBefore, got, i, want)
			}
			l.observe(key, measured{bytes: sizes[i]}, int64(i+1))
		}
		if len(l.entries)+len(l.sums) > 0 {
			t.Errorf("settled after %d events: %v and %v are left", eventsBefore, l.entries, l.sums)
		}
	}
}

func TestEditsOfTheSpecLeaveRoomForAPause(t *testing.T) {
	l := ledger{entries: map[etcd.ObjectKey]entry{{}: {bytes: 1, excused: excused{bytes: allowanceBytes / 2}}}}
	if l.excuse(&grant{}, change{growth: 1, changesSpec: true}, 0) || !l.excuse(&grant{}, change{growth: 2 << 10}, 0) {
		t.Error("want the edit rejected, and the pause accepted")
	}
}

func TestANestedInstanceCountsForWhoeverHasOrderedIt(t *testing.T) {
	objects := map[etcd.ObjectKey]measured{}
	followed, loaded := &newBudget(Config{}, &Heap{}).ledger, &newBudget(Config{}, &Heap{}).ledger
	for i, each := range []struct{ path, parent string }{
		{"first/example.org/apps/consumer/default/a", ""},
		{"second/example.org/stores/first/default/a", "first/apps.example.org|consumer|default/a"},
		{"third/example.org/disks/second/a", "second/stores.example.org|first|default/a"},
		{"third/example.org/disks/first/beside", "second/stores.example.org|first|default/a"},
		{"second/example.org/stores/first/default/left", "first/apps.example.org|consumer|default/gone"},
		{"second/example.org/stores/stranger/default/a", "first/apps.example.org|consumer|default/a"},
	} {
		key, _ := etcd.ParseKey(each.path)
		found := measure(key, []byte(`{"metadata":{"annotations":{"`+v1alpha1.AnnotationInstance+`":"`+each.parent+`"}}}`))
		found.bytes = 1
		objects[key] = found
		followed.observe(key, found, int64(i+1))
	}
	loaded.replace(objects, 1)
	want := map[logicalcluster.Name]int64{"consumer": 4, "first": 1, "stranger": 1}
	if !maps.Equal(followed.sums, want) || !maps.Equal(loaded.sums, want) {
		t.Errorf("got %v from events and %v at a start, want %v", followed.sums, loaded.sums, want)
	}
}

func TestNoEditMovesAnObjectToAnotherPayer(t *testing.T) {
	l := &newBudget(Config{}, &Heap{}).ledger
	parent, own, nested := etcd.ObjectKey{Cluster: "consumer"}, etcd.ObjectKey{Cluster: "provider", Name: "own"}, etcd.ObjectKey{Cluster: "provider", Name: "nested"}
	marked := &nesting{parent: parent}
	l.observe(parent, measured{bytes: 1}, 1)
	l.observe(own, measured{bytes: 10}, 2)
	l.observe(nested, measured{100, marked}, 3)
	l.observe(own, measured{10, marked}, 4)
	l.observe(parent, measured{}, 5)
	l.observe(nested, measured{bytes: 100}, 6)
	if want := map[logicalcluster.Name]int64{"consumer": 100, "provider": 10}; !maps.Equal(l.sums, want) {
		t.Errorf("got %v, want %v", l.sums, want)
	}
}

func TestShrunkMetadataBuysNoLargerGraph(t *testing.T) {
	l := &newBudget(Config{}, &Heap{}).ledger
	l.observe(etcd.ObjectKey{}, measured{bytes: 1}, 1)
	passes := func(edit change) bool {
		c := &grant{}
		defer l.settle(c, 1)
		return l.excuse(c, edit, 0)
	}
	larger := change{growth: allowanceBytes / 2, ofGraph: allowanceBytes / 2, changesSpec: true}
	if !passes(larger) || !passes(change{growth: -allowanceBytes}) || passes(larger) {
		t.Error("want only the second larger graph rejected")
	}
}
