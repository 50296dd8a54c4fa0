package sizedcache

import (
	"slices"
	"testing"
)

func TestTheValuesThatWereUsedLastStay(t *testing.T) {
	cache := New[string](10, func(size int) int { return size })
	expect := func(size int, keys ...string) {
		t.Helper()
		kept := slices.DeleteFunc([]string{"a", "b", "c", "giant"}, func(key string) bool {
			_, found := cache.Get(key)
			return !found
		})
		if !slices.Equal(kept, keys) || cache.Size() != size {
			t.Errorf("%v of size %d are kept, want %v of size %d", kept, cache.Size(), keys, size)
		}
	}
	cache.Put("a", 4)
	cache.Put("b", 4)
	cache.Get("a")
	cache.Put("c", 4)
	expect(8, "a", "c")
	cache.Put("giant", 11)
	expect(8, "a", "c")
	cache.Put("c", 6)
	expect(10, "a", "c")
	cache.Put("c", 11)
	expect(4, "a")
	cache.Remove("a")
	expect(0)
}
