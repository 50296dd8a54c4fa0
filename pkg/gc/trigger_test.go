package gc

import (
	"slices"
	"strconv"
	"testing"

	"k8s.io/apimachinery/pkg/types"
)

func TestTriggersAddUp(t *testing.T) {
	one := changed(version{"u", "1"})
	if !resync.background || resync.And(one).background || one.And(resync).background {
		t.Error("an event during a resync can wait")
	}
	if !resync.And(one).always || !one.And(resync).always {
		t.Error("an event during a resync is compared with what was observed")
	}
	if !bulkResync.And(bulkResync).bulk || bulkResync.And(resync).bulk || one.And(bulkResync).bulk {
		t.Error("a pass must be bulk if all of its triggers are, and only then")
	}
	same := changed(version{"u", "9"}).And(changed(version{"u", "10"})).And(one)
	if want := []version{{"u", "10"}}; same.always || !slices.Equal(same.versions, want) {
		t.Errorf("of one object, there are the versions %v, want %v", same.versions, want)
	}
	many := one
	for i := range maxVersions {
		many = many.And(changed(version{types.UID(strconv.Itoa(i)), "1"}))
	}
	if !many.always || len(many.versions) > maxVersions {
		t.Error("versions pile up without bound")
	}
}
