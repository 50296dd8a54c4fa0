package kcp

import (
	"context"
	"errors"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// krop reaches an only shard at Config.VirtualWorkspacesURL, and perhaps nowhere else. So it goes on using that address when a second
// shard joins, and has to know which one it leads to.

// annotationMigrating is on the LogicalCluster of a workspace that may be on two shards.
const annotationMigrating = "internal.kcp.io/migrating"

// configuredShardName names the shard that the configured address leads to, unless the objects show that by themselves. It is empty if
// that is unknown. While kcp doesn't answer, what was known before holds.
func (c *Client) configuredShardName(ctx context.Context, objects []corev1alpha1.Shard, before []Shard, wereSeveral bool) string {
	if len(objects) == 1 && !wereSeveral || slices.ContainsFunc(objects, func(object corev1alpha1.Shard) bool {
		shard := advertisedShard(object)
		return shard.base == c.virtual || shard.address == c.virtual
	}) {
		return ""
	}
	name, err := c.shardOfHome(ctx)
	if i := slices.IndexFunc(before, c.isConfigured); err != nil && i >= 0 {
		return before[i].Name
	}
	return name
}

func (c *Client) isConfigured(shard Shard) bool { return shard.address == c.virtual }

// shardOfHome names the shard of krop's own workspace, if the configured address shows that workspace. No tenant's would do as a
// witness: its admins can write the annotation.
func (c *Client) shardOfHome(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	home, err := c.Home(ctx)
	if err != nil {
		return "", err
	}
	listed, err := c.bindings(c.configuredShard(), home).ListWithContext(ctx, metav1.ListOptions{})
	if err != nil {
		return "", err
	}
	if !slices.ContainsFunc(listed.(*unstructured.UnstructuredList).Items, func(b unstructured.Unstructured) bool { return logicalcluster.From(&b) == home.Cluster }) {
		return "", nil
	}
	w, err := c.workspace(c.home) // by its id, the read would fail at once while the shard seems to be down
	if err != nil {
		return "", err
	}
	found, err := w.kcp.CoreV1alpha1().LogicalClusters().Get(ctx, corev1alpha1.LogicalClusterName, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	name := found.Annotations[corev1alpha1.LogicalClusterShardAnnotationKey]
	if name == "" || found.Annotations[annotationMigrating] != "" {
		return "", errors.New("the shard of krop's workspace is not settled")
	}
	return name, nil
}

// retryConfigured reads the shards again if one is down that may be behind the configured address.
func (c *Client) retryConfigured(ctx context.Context, shard Shard) {
	if shards, _ := c.shards.current(); c.shards.checkUp(shard.Name) != nil && !slices.ContainsFunc(shards, c.isConfigured) {
		_ = c.CheckShards(ctx) // its other callers report the error
	}
}
