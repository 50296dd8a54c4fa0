package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/tools/pager"

	"go.opendefense.cloud/krop/pkg/compose/contest"
	"go.opendefense.cloud/krop/test/testbed"
)

// driftPace lets each of two replicas get a change about every half second.
const driftPace = 250 * time.Millisecond

// drifter changes Engines on the host, and times how soon krop reverts that.
type drifter struct {
	engines dynamic.NamespaceableResourceInterface
	// children are in a random order, so that the replicas take turns.
	children []types.NamespacedName
}

// newDrifter takes the Engines that are krop's now.
func (b *bench) newDrifter(ctx context.Context) (*drifter, error) {
	config, err := b.bed.Config(testbed.Host)
	if err != nil {
		return nil, err
	}
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	d := &drifter{engines: b.host.Resource(engines)}
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		return client.Resource(engines).List(ctx, options)
	})
	err = pages.EachListItem(ctx, metav1.ListOptions{FieldSelector: "metadata.namespace!=" + namespace}, func(item runtime.Object) error {
		child := item.(*metav1.PartialObjectMetadata)
		d.children = append(d.children, types.NamespacedName{Namespace: child.Namespace, Name: child.Name})
		return nil
	})
	rand.Shuffle(len(d.children), func(i, j int) { d.children[i], d.children[j] = d.children[j], d.children[i] })
	return d, err
}

// during changes one child after the other while run lasts, and returns the time until each was reverted. No change waits for the one
// before, so the longest time is that for which events have stopped.
func (d *drifter) during(ctx context.Context, run func() error) (turn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	seen, err := observe(ctx, d.engines)
	if err != nil {
		return turn{}, err
	}
	var mutex sync.Mutex
	var reverts turn
	var changes errgroup.Group
	// krop delays the reverts of a child that has changed before.
	gap := max(driftPace, contest.Memory/time.Duration(len(d.children)))
	stop := inBackground(ctx, func(sending context.Context) {
		for i := 0; sending.Err() == nil; i++ {
			changes.Go(func() error {
				took, err := d.change(ctx, seen, d.children[i%len(d.children)])
				mutex.Lock()
				defer mutex.Unlock()
				reverts.durations = append(reverts.durations, took)
				return err
			})
			_ = pause(sending, gap) // the loop sees the end too
		}
	})
	err = run()
	stop()
	err = errors.Join(err, changes.Wait())
	return reverts, err
}

// change returns the time from the host's answer until the next change of the spec, which only krop makes.
func (d *drifter) change(ctx context.Context, seen *observer, child types.NamespacedName) (time.Duration, error) {
	patch := fmt.Appendf(nil, `{"spec":{"text":"drift %d"}}`, time.Now().UnixNano())
	changed, err := d.engines.Namespace(child.Namespace).Patch(ctx, child.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	if err != nil {
		return 0, err
	}
	began := time.Now()
	err = seen.await(func(now *unstructured.Unstructured) bool {
		return now != nil && now.GetGeneration() > changed.GetGeneration()
	}, child.Name)
	return time.Since(began), err
}
