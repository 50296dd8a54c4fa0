package kcp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// LabelProbe is a label that no object has. krop answers a list that selects it with the label and the asking shard's name as
// its continue token. Unlike HeaderServedBy, that passes through kcp's virtual workspaces.
const LabelProbe = v1alpha1.Prefix + "route-probe"

const (
	// probeTimeout bounds a read that a worker of the blueprints waits for.
	probeTimeout = 10 * time.Second
	// shardProbeTimeout is the same with several shards: one that hangs is only asked until krop has noticed that.
	shardProbeTimeout = 2 * time.Second
)

// shardFault is an ErrRouteLost with another cause than the endpoint slice.
type shardFault struct{ shard, advice string }

func (f shardFault) Error() string {
	return fmt.Sprintf("%s: %s", ShardRoute{Shard: f.shard, State: RouteBroken}, f.advice)
}

func (shardFault) Is(target error) bool { return target == ErrRouteLost }

// ProbeRoute makes kcp send one read of the export's kind, from a workspace that has bound it, to wherever it
// thinks the kind is served. The error wraps ErrRouteLost if kcp doesn't know where that is.
func (c *Client) ProbeRoute(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name, resource schema.GroupVersionResource) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	shard, err := c.ShardOf(ctx, export, cluster)
	if err != nil {
		return err
	}
	return c.probeOn(ctx, shard, export, cluster, resource)
}

func (c *Client) probeOn(ctx context.Context, shard Shard, export v1alpha1.ExportKey, cluster logicalcluster.Name, resource schema.GroupVersionResource) error {
	w, err := c.at(cluster.Path(), shard.ExportURL(export)+cluster.Path().RequestPath())
	if err != nil {
		return err
	}
	several := len(c.knownShards(ctx)) > 1
	list, err := w.dynamic.Resource(resource).List(ctx, metav1.ListOptions{Limit: 1, LabelSelector: LabelProbe})
	if several {
		_, err = plane.CompleteList(list, err)
	}
	switch {
	case err == nil && several:
		return checkProbeToken(shard, list.GetContinue())
	case err == nil:
		return nil
	case several && apierrors.HasStatusCause(err, v1alpha1.CauseTypeNotFromShard):
		return shardFault{shard.Name, "krop takes it for a user; see --shard-names and --shard-router-names"}
	case several && isSliceKindUnknown(err) && c.isElsewhere(export.Cluster, shard):
		return shardFault{shard.Name, c.withSetupFlags(outdated(export)).Error()}
	case several && isUnresolved(err):
		return fmt.Errorf("%w on the shard %s: %w", ErrRouteLost, shard.Name, err)
	case isUnresolved(err):
		return fmt.Errorf("%w: %w", ErrRouteLost, err)
	default:
		return fmt.Errorf("reading %s through kcp: %w", resource.GroupResource(), err)
	}
}

// isElsewhere says that a workspace was last seen on another shard.
func (c *Client) isElsewhere(cluster logicalcluster.Name, shard Shard) bool {
	last := c.LastShardOf(cluster)
	return last != "" && last != shard.Name
}

func checkProbeToken(shard Shard, token string) error {
	switch asker, fromKrop := strings.CutPrefix(token, LabelProbe); {
	case !fromKrop:
		return shardFault{shard.Name, "is its feature gate CacheAPIs on?"}
	case asker != "" && asker != shard.Name:
		return shardFault{shard.Name, "its --shard-virtual-workspace-url leads to the shard " + asker}
	default:
		return nil
	}
}

// probeShards probes one consumer of each shard, all at once. A shard that doesn't answer says nothing about the route, and is no
// failure if another one does.
func (c *Client) probeShards(ctx context.Context, export v1alpha1.ExportKey, consumers map[string][]logicalcluster.Name, resource schema.GroupVersionResource) error {
	ctx, cancel := context.WithTimeout(ctx, shardProbeTimeout)
	defer cancel()
	results := make(chan error, len(consumers))
	for _, clusters := range consumers {
		go func() { results <- c.ProbeRoute(ctx, export, clusters[0], resource) }()
	}
	var lost, failed []error
	for range consumers {
		if err := <-results; errors.Is(err, ErrRouteLost) {
			lost = append(lost, err)
		} else if err != nil {
			failed = append(failed, err)
		}
	}
	if len(failed) == len(consumers) {
		return fmt.Errorf("%w: %w", plane.ErrNotReachable, errors.Join(failed...))
	}
	slices.SortFunc(lost, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return errors.Join(lost...)
}
