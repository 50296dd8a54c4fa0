package childcache

import (
	"crypto/rand"
	"encoding/json"
	"strconv"
	"testing"

	"k8s.io/apimachinery/pkg/types"
)

func TestVersionsAroundRecentEventsAreKept(t *testing.T) {
	cache, elsewhere := New(DefaultBytes), selected
	elsewhere.Server = "other"
	own, other := cache.openFeed(t.Context(), selected), cache.openFeed(t.Context(), elsewhere)
	own.listed("ConfigMap", "1")
	other.listed("ConfigMap", "1")
	deliver := func(to *feed, uid types.UID, version uint64, data ...string) {
		object := change{name: "a", version: version}.object()
		object.SetUID(uid)
		object.Object["data"] = data
		text, _ := json.Marshal(object.Object)
		to.deliver(object, text)
	}
	expect := func(what string, uid types.UID, version int, want bool) {
		t.Helper()
		got := cache.Version(uid, strconv.Itoa(version))
		if isKept := got != nil && got.GetResourceVersion() == strconv.Itoa(version); isKept != want {
			t.Errorf("%s: kept is %t", what, isKept)
		}
	}

	deliver(own, "first", 2)
	deliver(own, "first", 3)
	expect("before", "first", 2, true)
	expect("after", "first", 3, true)

	deliver(own, "second", 4)
	expect("an earlier object", "second", 3, false)

	deliver(other, "second", 3)
	deliver(other, "second", 4)
	expect("on two servers", "second", 4, false)

	large := make([]string, maxVersionBytes/10)
	for i := range large {
		large[i] = rand.Text()
	}
	deliver(own, "second", 5, large...)
	expect("large", "second", 5, false)

	for i := range uint64(maxVersions) {
		deliver(own, "second", 6+i)
	}
	expect("old", "first", 3, false)
}
