package footprint

import "testing"

func TestAWriteCountsOnceWheneverItsEventArrives(t *testing.T) {
	key := objectKey{"one", "a"}
	// The object has 10 bytes at revision 1, is written with 50 at revision 2, and is deleted at revision 3.
	for eventsBefore, want := range []int64{50, 50, 50, 0} {
		l, sizes := &newBudget(Config{}, &Heap{}).ledger, []int64{10, 50, 0}
		for i := range eventsBefore {
			l.observe(key, sizes[i], int64(i+1))
		}
		l.settle(&reservation{key: key, bytes: 50}, 2)
		for i := eventsBefore; i < len(sizes); i++ {
			if got := l.sumOf(key.workspace); got != want {
				t.Errorf("settled after %d events: %d bytes before event %d, want %d", eventsBefore, got, i, want)
			}
			l.observe(key, sizes[i], int64(i+1))
		}
		if len(l.entries)+len(l.sums) > 0 {
			t.Errorf("settled after %d events: %v and %v are left", eventsBefore, l.entries, l.sums)
		}
	}
}

func TestEditsOfTheSpecLeaveRoomForAPause(t *testing.T) {
	l := ledger{entries: map[objectKey]entry{{}: {bytes: 1, excused: allowanceBytes / 2}}}
	if l.excuse(&reservation{}, change{growth: 1, changesSpec: true}) || !l.excuse(&reservation{}, change{growth: 2 << 10}) {
		t.Error("want the edit rejected, and the pause accepted")
	}
}
