package kcp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// BindingsOn reads the APIBindings to an export that one shard has.
func (c *Client) BindingsOn(ctx context.Context, shard Shard, export v1alpha1.ExportKey) ([]ConsumerBinding, error) {
	if err := c.shards.checkUp(shard.Name); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, holdersTimeout)
	defer cancel()
	ctx, stop := c.shards.whileUp(ctx, shard.Name)
	defer stop(nil)
	listed, err := c.bindings(shard, export).ListWithContext(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, cmp.Or(c.shards.checkUp(shard.Name), err)
	}
	list := listed.(*unstructured.UnstructuredList).Items
	found := make([]ConsumerBinding, len(list))
	for i := range list {
		decoded, err := decodeBinding(&list[i])
		if err != nil {
			return nil, err
		}
		found[i] = *c.lastSeen().bindingOf(decoded, nil)
		found[i].Shard = shard.Name
		c.locations.replace(found[i].Cluster, location{}, shard.Name)
	}
	return found, nil
}

// readBinding reads one of a workspace's bindings to the export.
func (c *Client) readBinding(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name, name string) (*unstructured.Unstructured, error) {
	w, err := c.consumer(ctx, export, cluster)
	if err != nil {
		return nil, err
	}
	found, err := w.dynamic.Resource(Bound()).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("reading the APIBinding %s: %w", name, err)
	}
	return found, nil
}

// shardAnswer is the result of BindingsOn.
type shardAnswer struct {
	shard    Shard
	bindings []ConsumerBinding
	err      error
}

// askShards reads from all of the shards at once, and yields their answers as they come.
func (c *Client) askShards(ctx context.Context, shards []Shard, export v1alpha1.ExportKey) iter.Seq[shardAnswer] {
	return func(yield func(shardAnswer) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		answers := make(chan shardAnswer, len(shards))
		for _, shard := range shards {
			go func() {
				bindings, err := c.BindingsOn(ctx, shard, export)
				if err != nil && len(shards) > 1 && !errors.Is(err, ErrShardDown) {
					err = fmt.Errorf("shard %q: %w", shard.Name, err)
				}
				answers <- shardAnswer{shard, bindings, err}
			}()
		}
		for range shards {
			if !yield(<-answers) {
				return
			}
		}
	}
}

// BindingsTo reads all APIBindings to an export. If a shard fails, it returns an error with those of the others. A workspace that is
// being moved has its bindings on two shards.
func (c *Client) BindingsTo(ctx context.Context, export v1alpha1.ExportKey) (found []ConsumerBinding, err error) {
	shards, err := c.Shards(ctx)
	for answer := range c.askShards(ctx, shards, export) {
		found, err = append(found, answer.bindings...), cmp.Or(err, answer.err)
	}
	return found, err
}

// bindingsIn reads one workspace's bindings to an export, and notes their shard. Once a shard has some, it waits for no other.
func (c *Client) bindingsIn(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name) ([]ConsumerBinding, error) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	shards, err := c.Shards(ctx)
	if err != nil {
		return nil, err
	}
	last := c.locations.of(cluster)
	own, err := last.among(shards)
	others := slices.DeleteFunc(slices.Clone(shards), func(shard Shard) bool { return slices.Contains(own, shard) })
	for _, asked := range [][]Shard{own, others} { // in this order: kcp copies a workspace before it deletes it
		for answer := range c.askShards(ctx, asked, export) {
			if found := slices.DeleteFunc(answer.bindings, func(b ConsumerBinding) bool { return b.Cluster != cluster }); len(found) > 0 {
				if err == nil || len(own) != 1 { // a shard that is down may still have it
					c.locations.replace(cluster, last, answer.shard.Name)
				}
				return found, nil
			}
			err = cmp.Or(err, answer.err)
		}
	}
	return nil, err
}
