package gc

import (
	"context"
	"errors"
	"testing"

	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
)

type failingPruner struct{ *composer }

func (failingPruner) Prune(context.Context, compose.Request, *engine.Plan, compose.StatusWriter) (*compose.Result, error) {
	return nil, errors.New("the inventory cannot be stored")
}

func TestAPassThatFailsToPruneIsTriedAgain(t *testing.T) {
	b := newBed()
	b.config.Composer = failingPruner{b.composer}
	b.stored.put(instance("c", "a", "1"))
	b.start(t, testProgram("v1"))
	eventually(t, "it is tried again", func() bool { return b.failures.NumRequeues(testKey("c", "a")) >= 3 })
}
