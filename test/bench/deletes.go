package main

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// deleteTurns are enough to tell a difference to an earlier run from chance.
	deleteTurns = 5
	// prunedChildren are what an instance no longer needs after a change.
	prunedChildren = 100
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

// prunes compares an instance that no longer needs its hundred children to a client that deletes as many.
func (b *bench) prunes(ctx context.Context, _ size) ([]result, error) {
	for i := range deleteTurns {
		one := instance("Range", fmt.Sprintf("range-%d", i))
		one.Object["spec"] = map[string]any{"count": int64(prunedChildren)}
		if err := create(ctx, b.other, ranges, one); err != nil {
			return nil, err
		}
		err := sideBySide(ctx, fmt.Sprintf("range-hand-%d", i), prunedChildren, func(ctx context.Context, child string) error {
			return create(ctx, b.otherVirtual, configMaps, b.otherVirtual.configMap(child))
		})
		if err != nil {
			return nil, err
		}
	}
	if err := b.calm(ctx); err != nil { // kcp's garbage collector may still be reading the new children
		return nil, err
	}
	gone, err := b.watchDepartures(ctx, configMaps, "range-")
	if err != nil {
		return nil, err
	}
	defer gone.watcher.Stop()
	all := func(int) error { return gone.await(prunedChildren) }
	samples, err := b.byTurns(plan{to: deleteTurns, turns: deleteTurns, clients: 1},
		operation{what: "instance that needs no children any more", finish: all, do: func(i int) error {
			none := []byte(`{"spec":{"count":0}}`)
			_, err := b.other.Resource(ranges).Namespace(namespace).Patch(ctx, fmt.Sprintf("range-%d", i), types.MergePatchType, none, metav1.PatchOptions{})
			return err
		}},
		operation{what: "hand-written client", finish: all, do: func(i int) error {
			return b.deleteByHand(ctx, fmt.Sprintf("range-hand-%d", i), prunedChildren)
		}})
	if err != nil {
		return nil, err
	}
	report(fmt.Sprintf("Prune %d children (p50 and p99 are of the requests alone)", prunedChildren), samples...)
	return []result{samples[0].against(samples[1], "prunes", 1.5, elapsed)}, nil
}

func (b *bench) deleteByHand(ctx context.Context, name string, children int) error {
	return sideBySide(ctx, name, children, func(ctx context.Context, child string) error {
		return b.otherVirtual.Resource(configMaps).Namespace(namespace).Delete(ctx, child, metav1.DeleteOptions{})
	})
}
