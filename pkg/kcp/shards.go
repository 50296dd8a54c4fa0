package kcp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/kcp-dev/sdk/apis/core"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/plane"
)

var (
	// ErrSeveralShards says that shards share the address of their virtual workspaces, so that krop can ask only one of them.
	ErrSeveralShards = errors.New("kcp has several shards with one address: give each its own --shard-virtual-workspace-url; " +
		"until then, krop serves only one of them, and orphans of absent bindings and providers don't expire")
	// ErrShardsForbidden says that krop's user lacks the right to list the shards.
	ErrShardsForbidden = errors.New("krop may not list kcp's shards: run krop bootstrap again, as an admin of the workspace root; " +
		"until then, krop serves only one shard, and orphans of absent bindings and providers don't expire")
)

const (
	// shardsMaxAge is how long an answer is used: a sweep asks for each orphan. Starting a shard and moving a workspace takes longer.
	shardsMaxAge = 3 * time.Second
	// shardsTimeout bounds the read, which all callers wait for.
	shardsTimeout = 10 * time.Second
)

// shardDirectory is what is known of kcp's shards. Safe for concurrent use.
type shardDirectory struct {
	changed  concurrent.Signal
	followed atomic.Bool // a watch keeps the list up to date
	overlap  atomic.Bool // two shards show one workspace, so an address may lead to the wrong shard

	reading sync.Mutex // held during a read; guards the next two
	readAt  time.Time
	problem error

	mu      sync.RWMutex
	list    []Shard // empty before the first answer. A failed read leaves it as it is
	several bool    // there have been several, so that it is unknown which one the configured address leads to
	down    sets.Set[string]
}

func (d *shardDirectory) current() (shards []Shard, several bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.list, d.several
}

func (d *shardDirectory) set(shards []Shard) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.Equal(shards, d.list) {
		return
	}
	for _, old := range d.list {
		if !slices.Contains(shards, old) {
			d.down.Delete(old.Name)
		}
	}
	d.list, d.several = shards, d.several || len(shards) > 1
	d.changed.Broadcast()
}

// Shards returns kcp's shards by name, at least one. The result must not be changed. A user who may not list them gets the one at
// the configured address, without a name.
func (c *Client) Shards(ctx context.Context) ([]Shard, error) {
	if shards, _ := c.shards.current(); len(shards) > 0 && c.shards.followed.Load() {
		return shards, nil
	}
	err := c.CheckShards(ctx)
	if shards, _ := c.shards.current(); len(shards) > 0 {
		return shards, nil
	}
	return nil, fmt.Errorf("%w: %w", plane.ErrNotReachable, err)
}

// ShardsChanged is closed when a shard comes, goes, fails or recovers after the call. That is noticed while a Bindings tracks exports.
func (c *Client) ShardsChanged() <-chan struct{} { return c.shards.changed.Changed() }

// ProvesAbsence says whether a binding that BindingsTo doesn't find in a workspace is absent: all shards are known, up and distinct, and the one
// on which the workspace was last seen is among them.
func (c *Client) ProvesAbsence(ctx context.Context, cluster logicalcluster.Name) bool {
	if known, _ := c.shards.current(); !c.shards.areUp(known) || c.shards.overlap.Load() || c.CheckShards(ctx) != nil {
		return false
	}
	shards, _ := c.shards.current()
	_, err := c.locations.of(cluster).among(shards)
	return err == nil
}

// CheckShards says why Shards may lack some: ErrSeveralShards, ErrShardsForbidden, or the failure of the read.
func (c *Client) CheckShards(ctx context.Context) error {
	_, err := c.refreshShards(ctx, shardsMaxAge)
	return err
}

// refreshShards reads the shards unless that was done within maxAge. version is empty unless it has read a list.
func (c *Client) refreshShards(ctx context.Context, maxAge time.Duration) (version string, err error) {
	d := c.shards
	d.reading.Lock()
	defer d.reading.Unlock()
	if time.Since(d.readAt) < maxAge {
		return "", d.problem
	}
	known, several := d.current()
	list, err := c.listShards(ctx)
	switch {
	case err == nil:
		version = list.ResourceVersion
		known, err = c.shardsOf(list.Items, several, c.configuredShardName(ctx, list.Items, known, several))
		d.set(known)
	case len(known) == 0 && (errors.Is(err, ErrShardsForbidden) || apierrors.IsNotFound(err) || apierrors.IsUnauthorized(err)):
		d.set([]Shard{c.configuredShard()})
	}
	if ctx.Err() == nil {
		d.readAt, d.problem = time.Now(), err
	}
	return version, err
}

func (c *Client) listShards(ctx context.Context) (*corev1alpha1.ShardList, error) {
	root, err := c.workspace(core.RootCluster.Path())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, shardsTimeout)
	defer cancel()
	shards, err := root.kcp.CoreV1alpha1().Shards().List(ctx, metav1.ListOptions{})
	switch {
	case apierrors.IsForbidden(err):
		c.learnUser(err)
		return nil, c.withSetupFlags(ErrShardsForbidden)
	case err != nil:
		return nil, fmt.Errorf("listing shards: %w", err)
	case len(shards.Items) == 0:
		return nil, fmt.Errorf("listing shards: %w", plane.ErrIncomplete)
	default:
		return shards, nil
	}
}

// shardsOf decides where krop reaches each shard. The configured address counts for the shard that it is known to lead to. Of shards
// that share an address, it returns the oldest, and ErrSeveralShards.
func (c *Client) shardsOf(objects []corev1alpha1.Shard, wereSeveral bool, configured string) (shards []Shard, err error) {
	slices.SortStableFunc(objects, func(a, b corev1alpha1.Shard) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	for _, object := range objects {
		shard := advertisedShard(object)
		if shard.base == c.virtual || shard.Name == configured {
			shard.address = c.virtual // the advertised address may be krop's own, or out of its reach
		}
		if i := slices.IndexFunc(shards, func(s Shard) bool {
			return s.VirtualWorkspaceURL == shard.VirtualWorkspaceURL || s.address == shard.address
		}); i >= 0 {
			err = fmt.Errorf("%w (shards %q and %q)", ErrSeveralShards, shards[i].Name, shard.Name)
			continue
		}
		shards = append(shards, shard)
	}
	if len(shards) == 1 && !wereSeveral {
		shards[0].address = c.virtual
	}
	slices.SortFunc(shards, func(a, b Shard) int { return strings.Compare(a.Name, b.Name) })
	return shards, err
}

func advertisedShard(object corev1alpha1.Shard) Shard {
	base := strings.TrimRight(object.Spec.BaseURL, "/")
	advertised := cmp.Or(strings.TrimRight(object.Spec.VirtualWorkspaceURL, "/"), base)
	return Shard{Name: object.Name, VirtualWorkspaceURL: advertised, address: advertised, base: base}
}

// watchShards keeps the list up to date until ctx ends. Shards are few and rarely change, so each event leads to a new list.
func (c *Client) watchShards(ctx context.Context) {
	c.shards.followed.Store(true)
	defer c.shards.followed.Store(false)
	for delay := plane.WatchBackoff().DelayFunc(); ctx.Err() == nil; _ = concurrent.Sleep(ctx, delay()) {
		// CheckShards reports the error.
		if version, _ := c.refreshShards(ctx, 0); version != "" && c.awaitShardEvent(ctx, version) == nil {
			delay = plane.WatchBackoff().DelayFunc()
		}
	}
}

func (c *Client) awaitShardEvent(ctx context.Context, version string) error {
	root, err := c.workspace(core.RootCluster.Path())
	if err != nil {
		return err
	}
	err = informer.AwaitEvent(root.kcp.CoreV1alpha1().Shards().Watch(ctx, metav1.ListOptions{ResourceVersion: version}))
	if errors.Is(err, io.EOF) { // kcp ends each watch after a while
		return nil
	}
	return err
}

// shardReaderRole is the role in manifests.ShardRights.
const shardReaderRole = "krop-shard-reader"

// grantShards lets krop's user list the shards. krop works without that, so an admin without rights in root only gets a warning.
func (b *bootstrap) grantShards(ctx context.Context) (err error) {
	root := setup{SetupConfig: b.own.SetupConfig}
	if root.workspace, err = b.workspace(core.RootCluster.Path()); err != nil {
		return err
	}
	if err = root.apply(ctx, manifests.ShardRights); apierrors.IsForbidden(err) {
		root.warn(fmt.Errorf("you may not let krop list kcp's shards: have an admin of the workspace root apply %s/%s there, for the user %q (`krop manifests root --workspace=%s%s` prints it)",
			manifests.Folder, manifests.ShardRights, root.KropUser, root.Home, advice.UserFlag(root.KropUser)))
		err = nil
	}
	if problem := b.CheckShards(ctx); errors.Is(problem, ErrSeveralShards) {
		root.warn(problem)
	}
	return err
}
