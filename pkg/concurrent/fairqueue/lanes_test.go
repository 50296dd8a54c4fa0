package fairqueue

import "testing"

func TestARetryDoesNotWaitForARollout(t *testing.T) {
	q := New[trigger](manySlots)
	for _, name := range []string{"a", "b", "c", "d"} {
		q.Add(keyOf("c", name), rollout, 0)
	}
	q.Add(keyOf("c", "d"), resync, 0)
	export := keyOf("c", "a").Export
	if !q.HasBulk(export) {
		t.Error("the rollout doesn't wait")
	}
	if gets(t, "the last has become a retry", q, "a", "d", "b", "c"); q.HasBulk(export) {
		t.Error("the rollout still waits")
	}
}
