package kcp

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// LabelOneShard is a label that no object has. A wildcard read that selects objects without it gets those of all shards.
const LabelOneShard = v1alpha1.Prefix + "one-shard"

// WildcardConfigs lead a user to all consumers of an export, one for each shard that has one of the bindings.
func (c *Client) WildcardConfigs(ctx context.Context, user *rest.Config, export v1alpha1.ExportKey, bindings []ConsumerBinding) (configs []*rest.Config, err error) {
	shards, err := c.Shards(ctx)
	for _, shard := range shards {
		if slices.ContainsFunc(bindings, func(binding ConsumerBinding) bool { return binding.Shard == shard.Name }) {
			config := rest.CopyConfig(user)
			config.Host = shard.ExportURL(export) + logicalcluster.Wildcard.RequestPath()
			configs = append(configs, config)
		}
	}
	return configs, err
}

// ShardView says which consumers a wildcard read of one shard shows. Clients ask every shard, and krop stores the instances of all.
// It is for one request, and not safe for concurrent use.
type ShardView struct {
	bindings *Bindings
	export   v1alpha1.ExportKey
	shard    Shard // without a name, the view shows all

	shown map[logicalcluster.Name]bool
	// read are the consumers that the shard itself has listed; nil until one was met that the watch doesn't know.
	read sets.Set[logicalcluster.Name]
	// alone is when kcp was last seen to have one shard.
	alone time.Time
}

// ViewOf is the view of a shard, whose name is empty if it doesn't say it. It fails for a shard that krop doesn't know yet.
func (b *Bindings) ViewOf(ctx context.Context, export v1alpha1.ExportKey, shard string) (*ShardView, error) {
	view := &ShardView{bindings: b, export: export, shown: map[logicalcluster.Name]bool{}}
	shards := b.client.knownShards(ctx)
	if len(shards) <= 1 {
		view.alone = time.Now()
	}
	if shard == "" || len(shards) == 0 {
		return view, nil
	}
	i := slices.IndexFunc(shards, func(known Shard) bool { return known.Name == shard })
	if i < 0 {
		return nil, fmt.Errorf("the shard %s isn't known yet", shard)
	}
	view.shard = shards[i]
	for on, consumers := range b.ClustersByShard(export) {
		for _, consumer := range consumers {
			view.shown[consumer] = view.isHere(consumer, on == shard)
		}
	}
	return view, nil
}

func (v *ShardView) isHere(consumer logicalcluster.Name, ifUnknown bool) bool {
	if on, known := v.bindings.ShardNameOf(v.export, consumer); known {
		return on == v.shard.Name
	}
	return ifUnknown
}

// Shows says whether the consumer is on the shard, or was when it last had a binding. The answer never changes: see Outdated.
func (v *ShardView) Shows(ctx context.Context, consumer logicalcluster.Name) (bool, error) {
	if shown, decided := v.shown[consumer]; decided || v.shard.Name == "" {
		return shown || !decided, nil
	}
	if _, known := v.bindings.ShardNameOf(v.export, consumer); !known && v.read == nil {
		bindings, err := v.bindings.client.BindingsOn(ctx, v.shard, v.export)
		if err != nil {
			return false, err
		}
		v.read = sets.New[logicalcluster.Name]()
		for i := range bindings {
			v.read.Insert(bindings[i].Cluster)
		}
	}
	v.shown[consumer] = v.isHere(consumer, v.read.Has(consumer))
	return v.shown[consumer], nil
}

// HoldsSince says whether a watch may be resumed: no consumer has got its shard after that version of krop's storage. A move that this
// replica has yet to see ends the watch later, by Outdated.
func (v *ShardView) HoldsSince(_ context.Context, resourceVersion string) bool {
	since, err := strconv.ParseInt(resourceVersion, 10, 64)
	if _, several := v.bindings.client.shards.current(); err != nil || since == 0 || v.shard.Name == "" || !several {
		return true
	}
	return !v.bindings.client.locations.placedAfter(since, func(consumer logicalcluster.Name) bool {
		_, isOfExport := v.shown[consumer]
		return isOfExport || len(v.shown) == 0
	})
}

// Outdated says that the reader has to list again: a consumer has come from another shard or left for one, or a second shard has joined,
// and the endpoint slices have had the time to name them.
func (v *ShardView) Outdated(ctx context.Context) bool {
	if v.shard.Name == "" && !v.alone.IsZero() {
		if len(v.bindings.client.knownShards(ctx)) <= 1 {
			v.alone = time.Now()
		}
		return time.Since(v.alone) > slicePatience
	}
	for consumer, shown := range v.shown {
		if v.isHere(consumer, shown) != shown {
			return true
		}
	}
	return false
}
