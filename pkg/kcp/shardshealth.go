package kcp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/plane"
)

// All shards share krop's workers. So krop probes each of several shards, and calls to one that is down fail at once.

const (
	// healthPeriod is the pause between two probes of a shard.
	healthPeriod = 2 * time.Second
	// healthTimeout bounds one small list. Two of them take less than the timeout of a call.
	healthTimeout = 5 * time.Second
)

// checkUp fails with a *ShardError if the last probe of the shard has failed.
func (d *shardDirectory) checkUp(name string) error {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if d.down.Has(name) {
		return &ShardError{Shard: name, Err: ErrShardDown}
	}
	return nil
}

func (d *shardDirectory) areUp(shards []Shard) bool {
	return !slices.ContainsFunc(shards, func(shard Shard) bool { return d.checkUp(shard.Name) != nil })
}

func (d *shardDirectory) setDown(shard Shard, down bool) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.down.Has(shard.Name) == down || !slices.Contains(d.list, shard):
		return false
	case down:
		d.down.Insert(shard.Name)
	default:
		d.down.Delete(shard.Name)
	}
	d.changed.Broadcast()
	return true
}

// whileUp ends with a *ShardError as its cause when the shard is found to be down.
func (d *shardDirectory) whileUp(ctx context.Context, name string) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for ctx.Err() == nil {
			changed := d.changed.Changed()
			if err := d.checkUp(name); err != nil {
				cancel(err)
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}()
	return ctx, cancel
}

// probeHealth takes a shard for down if two reads in a row fail.
func (c *Client) probeHealth(ctx context.Context, shard Shard, export v1alpha1.ExportKey) {
	err := c.readOneBinding(ctx, shard, export)
	if err != nil && concurrent.Sleep(ctx, listPace) == nil {
		err = c.readOneBinding(ctx, shard, export)
	}
	switch {
	case ctx.Err() != nil || !c.shards.setDown(shard, err != nil):
	case err == nil:
		klog.FromContext(ctx).Info("a shard of kcp answers again", "shard", shard.Name)
	default:
		klog.FromContext(ctx).Error(err, "a shard of kcp does not answer", "shard", shard.Name)
	}
}

// readOneBinding passes the shard's router, its virtual workspaces and the shard itself.
func (c *Client) readOneBinding(ctx context.Context, shard Shard, export v1alpha1.ExportKey) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	_, err := c.bindings(shard, export).ListWithContext(ctx, metav1.ListOptions{Limit: 1})
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || apierrors.IsTooManyRequests(err) || errors.Is(err, plane.ErrIncomplete) {
		return nil
	}
	return fmt.Errorf("virtual workspaces at %s: %w", shard.address, err)
}

// checkReachable fails if the workspace was last seen on a shard that is down.
func (c *Client) checkReachable(cluster logicalcluster.Name) error {
	return c.shards.checkUp(c.locations.of(cluster).shard)
}

// failFast sends no requests for a workspace whose shard is down.
type failFast struct {
	next    http.RoundTripper
	client  *Client
	cluster logicalcluster.Name
}

// RoundTrip implements http.RoundTripper.
func (f failFast) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := f.client.checkReachable(f.cluster); err != nil {
		if r.Body != nil {
			_ = r.Body.Close() // the request fails anyway
		}
		return nil, err
	}
	return f.next.RoundTrip(r)
}
