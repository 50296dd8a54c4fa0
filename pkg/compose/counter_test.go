package compose_test

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/deletion"
)

func TestARevisionThatWritesNoChildIsCountedOnce(t *testing.T) {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.program.Revision = 1
	f.write()
	before := deletion.CounterOf(f.store.get())
	f.program = f.compile(sized)
	f.program.Revision = 2
	f.settle()
	f.settle()
	if got := deletion.CounterOf(f.store.get()); got != before+1 {
		t.Errorf("the counter went from %d to %d", before, got)
	}
}
