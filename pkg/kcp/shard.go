package kcp

import (
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Shard is one of kcp's servers. A workspace is on one shard, and an export's virtual workspace on a shard shows only the consumers there.
type Shard struct {
	// Name is empty if krop only knows an address.
	Name string
	// VirtualWorkspaceURL is that of the Shard object, without a trailing slash.
	VirtualWorkspaceURL string

	address string // where krop reaches its virtual workspaces
	base    string // the address of the shard itself, which krop may not be able to reach
}

// ExportURL is the address of an export's virtual workspace on the shard.
func (s Shard) ExportURL(export v1alpha1.ExportKey) string {
	return s.address + path.Join(virtualWorkspacePrefix, export.Cluster.String(), export.Name)
}

// configuredShard is the one behind Config.VirtualWorkspacesURL.
func (c *Client) configuredShard() Shard { return Shard{address: c.virtual} }

var (
	// ErrShardDown says that a shard, or the way to its virtual workspaces, is down or hangs.
	ErrShardDown = errors.New("does not answer")
	// ErrShardUnlisted says that a consumer was last seen on a shard that has no usable Shard object.
	ErrShardUnlisted = errors.New("is not listed")
	// ErrShardEmpty says that a shard on which consumers were last seen has no binding to any of krop's exports.
	ErrShardEmpty = errors.New("has none of its consumers' bindings, and may have lost its data")
)

// ShardError says that nothing is known of a shard now. It is plane.ErrNotReachable, and a 503 whose text tenants may read.
type ShardError struct {
	Shard string
	// Err is ErrShardDown, ErrShardUnlisted, ErrShardEmpty or ErrShardDenies.
	Err error
}

func (e *ShardError) Error() string {
	if e.Shard == "" {
		return fmt.Sprintf("kcp %v", e.Err)
	}
	return fmt.Sprintf("kcp's shard %q %v", e.Shard, e.Err)
}

func (e *ShardError) Unwrap() []error { return []error{e.Err, plane.ErrNotReachable} }

// Status implements apierrors.APIStatus.
func (e *ShardError) Status() metav1.Status { return tryAgain(e) }

// ShardOf returns the shard at which krop reaches a consumer of an export. It asks all shards for a consumer that it hasn't seen. If
// none has a binding, it returns any, since all deny access. It fails at once with a *ShardError if the shard is down or not listed.
func (c *Client) ShardOf(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name) (Shard, error) {
	shards, err := c.Shards(ctx)
	if err != nil {
		return Shard{}, err
	}
	if len(shards) > 1 && c.locations.of(consumer).shard == "" {
		if _, err := c.bindingsIn(ctx, export, consumer); err != nil {
			return Shard{}, err
		}
	}
	possible, err := c.locations.of(consumer).among(shards)
	if err != nil {
		return Shard{}, err
	}
	return possible[0], c.shards.checkUp(possible[0].Name)
}

// consumer makes clients for a consumer's workspace, as the export sees it.
func (c *Client) consumer(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name) (*workspace, error) {
	shard, err := c.ShardOf(ctx, export, cluster)
	if err != nil {
		return nil, err
	}
	return c.at(cluster.Path(), shard.ExportURL(export)+cluster.Path().RequestPath())
}
