package compose_test

import (
	"errors"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func (f *fixture) requestRepeat() error {
	f.Helper()
	instance := f.store.get()
	if err := engine.RequestRepeat(instance, rows(f.T, instance)["job"][0].Key()); err != nil {
		return err
	}
	f.store.put(instance)
	return nil
}

func TestAFailedRunIsRepeatedOnceOnRequest(t *testing.T) {
	for _, isCleanedUp := range []bool{false, true} {
		f := newFixture(t, migration(runOnce), map[string]any{"value": "one"})
		f.write()
		if err := f.requestRepeat(); !errors.Is(err, engine.ErrNotFailed) {
			t.Fatalf("a running Job: got %v", err)
		}
		first := f.uidOf("job")
		f.patchChild("job", failed, "status")
		f.apply()
		if isCleanedUp {
			f.deleteChild("job")
			f.apply()
		}
		if err := f.requestRepeat(); err != nil {
			t.Fatal(err)
		}
		f.write() // an update in between does not lose the request
		f.apply()
		second := f.uidOf("job")
		if second == "" || second == first {
			t.Fatalf("cleaned up %t: the Job was %s, and is %q", isCleanedUp, first, second)
		}
		f.patchChild("job", failed, "status")
		f.apply()
		f.expectOnlyReads()
		if row := rows(t, f.store.get())["job"][0]; f.uidOf("job") != second || row.RepeatUID != "" || row.State != v1alpha1.StateUnhealthy {
			t.Fatalf("after the second failure: %+v", row)
		}

		if err := f.requestRepeat(); err != nil {
			t.Fatal(err)
		}
		f.apply()
		f.patchChild("job", succeeded, "status")
		expectStates(t, f.apply().Instance, map[string]v1alpha1.State{"job": v1alpha1.StateReady, "app": v1alpha1.StateReady})
		if err := f.requestRepeat(); !errors.Is(err, engine.ErrNotFailed) {
			t.Errorf("a Job that has succeeded: got %v", err)
		}
	}
}

func TestARunThatIsKeptIsNotRepeated(t *testing.T) {
	for _, option := range []string{"holdsData: true", "deletionPolicy: Orphan"} {
		f := newFixture(t, migration(runOnce+", "+option), map[string]any{"value": "one"})
		f.write()
		f.patchChild("job", failed, "status")
		f.apply()
		if err := f.requestRepeat(); !errors.Is(err, engine.ErrRunKept) {
			t.Errorf("%s: got %v", option, err)
		}
	}
}
