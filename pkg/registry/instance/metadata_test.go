package instance_test

import (
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/registry"
)

// TestUpdateThatConcernsNoChildWaitsForNoPlane has somebody else compose the instance, who waits for a plane.
func TestUpdateThatConcernsNoChildWaitsForNoPlane(t *testing.T) {
	s := startWith(t, 24*time.Hour) // an update that waits for the lock never ends
	before := s.create(t, "one")
	preflights, applies := s.composer.preflights, s.composer.applies
	unlock, err := s.records.Lock(t.Context(), registry.KeyOf(export, before))
	if err != nil {
		t.Fatal(err)
	}
	before.SetLabels(map[string]string{"team": "a"})
	updated, err := s.put(before)
	if err != nil {
		t.Fatal(err)
	}
	if s.composer.preflights != preflights || s.composer.applies != applies {
		t.Error("composed")
	}
	if stored := s.get(t, "one"); stored.GetLabels()["team"] != "a" || state(stored) != state(before) {
		t.Errorf("stored: %v", stored.Object)
	}

	// A change of the spec waits, and then composes.
	time.AfterFunc(2*time.Second, unlock)
	if _, err := s.update(updated, "spec", "large"); err != nil {
		t.Fatal(err)
	}
	if s.composer.preflights != preflights+1 || s.composer.applies != applies+1 {
		t.Errorf("composed %d times, want once", s.composer.preflights-preflights)
	}
}
