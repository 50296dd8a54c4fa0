package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// rolloutPatience is when a rollout is taken for never ending.
const rolloutPatience = time.Hour

// edits compares an edit of a blueprint, until all instances have it, to a client that changes as many children.
func (b *bench) edits(ctx context.Context, much size) ([]result, error) {
	if err := b.pieces.ensure(ctx, much.changed); err != nil {
		return nil, err
	}
	if err := b.handPieces.ensure(ctx, b.pieces.count); err != nil {
		return nil, err
	}
	samples, err := b.byTurns(plan{to: much.rounds, turns: much.rounds, clients: 1},
		operation{what: "edit of the blueprint", do: func(int) error { return b.editPieces(ctx) }},
		operation{what: "hand-written client", do: func(int) error { return b.editByHand(ctx, much) }})
	if err != nil {
		return nil, err
	}
	report(fmt.Sprintf("All children of %d instances change (times are of all)", b.pieces.count), samples...)
	return []result{samples[0].eachAgainst(samples[1], "edits", 2, elapsed)}, nil
}

// editNeighbours measures what another consumer notices of such an edit.
func (b *bench) editNeighbours(ctx context.Context, much size) ([]result, error) {
	if err := b.pieces.ensure(ctx, much.changed); err != nil {
		return nil, err
	}
	busy, quiet, err := b.disturb(ctx, much, fmt.Sprintf("an edit of a blueprint with %d instances", b.pieces.count), b.editPieces)
	if err != nil {
		return nil, err
	}
	fmt.Printf("one edit took %s\n", busy.creates.showMedian(elapsed))
	return []result{busy.creates.wholeAgainst(&quiet.creates, "edits-neighbours", noAim, p95)}, nil
}

func (b *bench) editPieces(ctx context.Context) error { return b.edit(ctx, pieces.Resource, children) }

// markResources sets data.edited to a new value in the first resources of a blueprint.
func markResources(ctx context.Context, blueprints dynamic.ResourceInterface, name string, resources int) (value string, err error) {
	value = fmt.Sprint(time.Now().UnixNano())
	var changes []string
	for resource := range resources {
		changes = append(changes, fmt.Sprintf(`{"op":"add","path":"/spec/resources/%d/template/data/edited","value":%q}`, resource, value))
	}
	_, err = blueprints.Patch(ctx, name, types.JSONPatchType, []byte("["+strings.Join(changes, ",")+"]"), metav1.PatchOptions{})
	return value, err
}

// edit changes so many resources of a blueprint, and waits until all instances have that.
func (b *bench) edit(ctx context.Context, name string, resources int) error {
	if _, err := markResources(ctx, b.provider.Resource(blueprint), name, resources); err != nil {
		return err
	}
	return wait.PollUntilContextTimeout(ctx, pace, rolloutPatience, true, func(ctx context.Context) (bool, error) {
		object, err := b.provider.Resource(blueprint).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return false, err
		}
		edited := &v1alpha1.ResourceGraphDefinition{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, edited); err != nil {
			return false, err
		}
		state := edited.Status.Rollout
		if state == nil || edited.Status.ObservedGeneration != edited.Generation {
			return false, nil
		}
		if state.State == v1alpha1.RolloutStopped {
			return false, fmt.Errorf("the rollout has stopped: %s", state.Message)
		}
		return state.State == v1alpha1.RolloutComplete, nil
	})
}

// editByHand changes as many children, after a dry run of the change.
func (b *bench) editByHand(ctx context.Context, much size) error {
	change := fmt.Appendf(nil, `{"data":{"edited":"%d"}}`, time.Now().UnixNano())
	_, err := together(0, b.pieces.count, much.clients, func(i int) error {
		for _, options := range []metav1.PatchOptions{{DryRun: []string{metav1.DryRunAll}}, {}} {
			err := sideBySide(ctx, handPieceName(i), children, func(ctx context.Context, child string) error {
				_, err := b.otherVirtual.Resource(configMaps).Namespace(namespace).Patch(ctx, child, types.MergePatchType, change, options)
				return err
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	return err
}
