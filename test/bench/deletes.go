package main

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// deleteTurns are enough to tell a difference to an earlier run from chance.
	deleteTurns = 5
)

// deletes compares deleting instances with five children, until all of it is gone, to a client that deletes the same children.
func (b *bench) deletes(ctx context.Context, much size) ([]result, error) {
	if err := b.pieces.ensure(ctx, much.changed); err != nil {
		return nil, err
	}
	if err := errors.Join(b.handPieces.ensure(ctx, much.changed), b.calm(ctx)); err != nil {
		return nil, err
	}
	gone, err := b.watchDepartures(ctx, pieces, "piece-")
	if err != nil {
		return nil, err
	}
	defer gone.watcher.Stop()
	b.pieces.count -= much.changed
	b.handPieces.count -= much.changed
	samples, err := b.byTurns(plan{to: much.changed, turns: deleteTurns, clients: much.clients},
		operation{what: "instance with five children", finish: gone.await, do: func(i int) error {
			return b.other.Resource(pieces).Namespace(namespace).Delete(ctx, pieceName(b.pieces.count+i), metav1.DeleteOptions{})
		}},
		operation{what: "hand-written client", do: func(i int) error {
			return b.deleteByHand(ctx, handPieceName(b.handPieces.count+i), children)
		}})
	if err != nil {
		return nil, err
	}
	report(fmt.Sprintf("Delete %d instances from %d clients (p50 and p99 are of the requests alone)", much.changed, much.clients), samples...)
	return []result{samples[0].against(samples[1], "deletes", 1.5, elapsed)}, nil
}

func (b *bench) deleteByHand(ctx context.Context, name string, children int) error {
	return sideBySide(ctx, name, children, func(ctx context.Context, child string) error {
		return b.otherVirtual.Resource(configMaps).Namespace(namespace).Delete(ctx, child, metav1.DeleteOptions{})
	})
}
