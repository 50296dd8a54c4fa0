package kcp

import (
	"context"
	"fmt"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/kcp/addresses"
)

// Replicas are the processes of krop that share its address.
type Replicas interface {
	// AllKnowSecrets says that none of them answers 404 at an address with a wire.Secret.
	AllKnowSecrets(ctx context.Context) (bool, error)
}

// keeper is what a server has to change the addresses of exports. Commands have none, and leave the secrets as they are.
type keeper struct {
	gate     *addresses.Gate
	replicas Replicas
	// isWaiting says that an export has no secret because of an earlier release's replica.
	isWaiting atomic.Bool
}

// KeepAddresses makes the client give each export a secret. It has to be called before any other method.
func (c *Client) KeepAddresses(records addresses.Records, replicas Replicas) *addresses.Gate {
	c.keeper = &keeper{gate: addresses.NewGate(records, c.readSecret), replicas: replicas}
	return c.keeper.gate
}

// readSecret implements addresses.ReadSlice.
func (c *Client) readSecret(ctx context.Context, key v1alpha1.ExportKey) (_ wire.Secret, found bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	w, err := c.workspace(key.Cluster.Path())
	if err != nil {
		return wire.NoSecret, false, err
	}
	export, err := w.kcp.ApisV1alpha2().APIExports().Get(ctx, key.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return wire.NoSecret, false, nil
	}
	if err != nil {
		return wire.NoSecret, false, explained(err, w.cluster, "get", apiExports)
	}
	return w.secretOf(ctx, key, sliceKindOf(export))
}

// secretOf reads the export's slice of a kind, which may be empty.
func (w *workspace) secretOf(ctx context.Context, export v1alpha1.ExportKey, kind sliceKind) (_ wire.Secret, found bool, _ error) {
	if kind == (sliceKind{}) {
		return wire.NoSecret, false, nil
	}
	slice, err := w.dynamic.Resource(kind.resource).Get(ctx, kind.nameFor(export.Name), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return wire.NoSecret, false, nil
	}
	if err != nil {
		return wire.NoSecret, false, explained(err, w.cluster, "get", kind.resource.GroupResource())
	}
	secret, found := statusOf(slice).secretFor(export)
	return secret, found, nil
}

// fill gives the slice its endpoints. Of two replicas that make a secret at once, the second takes that of the first.
func (r *route) fill(ctx context.Context) error {
	if err := r.slice.await(ctx, r.slice.keepsEndpoints); err != nil {
		return err
	}
	var secret wire.Secret
	err := retry.OnConflict(retry.DefaultRetry, func() (err error) {
		if secret, err = r.chooseSecret(ctx); err != nil {
			return err
		}
		return r.slice.ensureEndpoints(ctx, r.slice.wantedEndpoints(ctx, r.address, secret))
	})
	if err != nil {
		return err
	}
	return r.follow(ctx, secret)
}

// chooseSecret keeps the one that shards know, unless it is missing or the provider has asked for another.
func (r *route) chooseSecret(ctx context.Context) (wire.Secret, error) {
	had, found, err := r.presentSecret(ctx)
	keeper := r.slice.client.keeper
	switch {
	case err != nil:
		return wire.NoSecret, err
	case keeper == nil && found, had.IsFor(r.renewal):
		return had, nil
	case keeper == nil:
		return wire.NewSecret(r.renewal), nil
	}
	switch allKnow, err := keeper.replicas.AllKnowSecrets(ctx); {
	case err != nil:
		return wire.NoSecret, err
	case !allKnow:
		keeper.isWaiting.Store(true)
		return had, nil
	case !found:
		return wire.NewSecret(r.renewal), nil
	}
	return wire.NewSecret(r.renewal), r.follow(ctx, had)
}

func (r *route) presentSecret(ctx context.Context) (_ wire.Secret, found bool, _ error) {
	if secret, found := r.slice.status.secretFor(r.slice.export); found || !r.isChangeOver() {
		return secret, found, nil
	}
	return r.slice.secretOf(ctx, r.slice.export, r.before)
}

// follow tells the gate of a secret that the slice has.
func (r *route) follow(ctx context.Context, secret wire.Secret) error {
	keeper := r.slice.client.keeper
	if keeper == nil || keeper.gate.IsCurrent(r.slice.export, secret) {
		return nil
	}
	if err := keeper.gate.Follow(ctx, r.slice.export); err != nil {
		return fmt.Errorf("noting the address of the APIExport %s: %w", r.slice.export.Name, err)
	}
	return nil
}

func (c *Client) forgetAddresses(ctx context.Context, export v1alpha1.ExportKey) error {
	if c.keeper == nil {
		return nil
	}
	return c.keeper.gate.Forget(ctx, export)
}
