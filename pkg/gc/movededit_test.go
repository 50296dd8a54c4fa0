package gc

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestARequestDuringAMoveIsFollowedByAPass(t *testing.T) {
	b := newBed()
	b.start(t, testProgram("v1"))
	key, moving := testKey("c", "a"), instance("c", "a", "1")
	if err := engine.SetComposition(moving, v1alpha1.Composition{GraphRevision: 1, Host: "new", Move: &v1alpha1.Move{From: "old"}}); err != nil {
		t.Fatal(err)
	}
	unlock, err := b.stored.Lock(t.Context(), key) // as a request does
	if err != nil {
		t.Fatal(err)
	}
	b.Composed(key, &compose.Result{Instance: b.stored.put(moving), Plan: &engine.Plan{}}, nil)
	unlock()
	eventually(t, "a pass, which can finish the move", func() bool { return b.composer.count("v1 a") > 0 })
}
