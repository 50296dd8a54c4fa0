package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
)

// stock is what several measures need to be there. Each adds what is missing, and takes away from the end.
type stock struct {
	count int
	add   func(ctx context.Context, i int) error
}

// stockClients add to the stock: enough to keep krop busy, and fewer than the blueprints that may wait for being compiled.
const stockClients = 8

// ensure adds to the stock until it has so many.
func (s *stock) ensure(ctx context.Context, count int) error {
	if s.count >= count {
		return nil
	}
	_, err := together(s.count, count, stockClients, func(i int) error {
		err := s.add(ctx, i)
		if apierrors.IsAlreadyExists(err) { // a measure has failed
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("preparing: %w", err)
	}
	s.count = count
	return nil
}

// The names of what is in stock.
func pieceName(i int) string     { return fmt.Sprintf("piece-%d", i) }
func handPieceName(i int) string { return fmt.Sprintf("piece-hand-%d", i) }

func (b *bench) describeStock() {
	b.pieces.add = func(ctx context.Context, i int) error {
		return create(ctx, b.other, pieces, instance("Piece", pieceName(i)))
	}
	b.handPieces.add = func(ctx context.Context, i int) error { return byHand(ctx, b.otherVirtual, handPieceName(i)) }
	b.published.add = (&shelves{bench: b}).publish
}

// gonePatience is when objects that are being deleted are taken for never going.
const gonePatience = 5 * time.Minute

// departures sees objects go.
type departures struct {
	watcher watch.Interface
	prefix  string
}

// watchDepartures begins to see objects of the other consumer go whose names have a prefix.
func (b *bench) watchDepartures(ctx context.Context, resource schema.GroupVersionResource, prefix string) (*departures, error) {
	client := b.other.Resource(resource).Namespace(namespace)
	now, err := client.List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return nil, err
	}
	watcher, err := client.Watch(ctx, metav1.ListOptions{ResourceVersion: now.GetResourceVersion()})
	return &departures{watcher, prefix}, err
}

// await waits until so many more have gone.
func (d *departures) await(count int) error {
	deadline := time.After(gonePatience)
	for count > 0 {
		select {
		case event, ok := <-d.watcher.ResultChan():
			if !ok {
				return errors.New("the watch has ended")
			}
			object, isObject := event.Object.(*unstructured.Unstructured)
			if isObject && event.Type == watch.Deleted && strings.HasPrefix(object.GetName(), d.prefix) {
				count--
			}
		case <-deadline:
			return fmt.Errorf("%d objects are still there after %s", count, gonePatience)
		}
	}
	return nil
}
