package kcp

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
)

// When a provider's workspace is deleted, kcp doesn't delete the blueprints in it. So each export has krop's finalizer: it keeps
// the workspace, and krop's rights in it, until the blueprint's instances are gone.

// IsEnding says whether a provider's workspace is being deleted. It is false if that can't be known.
func (c *Client) IsEnding(ctx context.Context, cluster logicalcluster.Name) bool {
	w, err := c.workspace(cluster.Path())
	if err != nil {
		return false
	}
	ending, err := w.isEnding(ctx)
	return err == nil && ending
}

// HasLeft says whether a provider's workspace was deleted, or no longer uses krop: krop's user has no access to it, and it has no
// binding to krop's own export. It is false if that can't be determined, as while a shard is down.
func (c *Client) HasLeft(ctx context.Context, cluster logicalcluster.Name) bool {
	return c.isAbsent(ctx, cluster, isDeniedByShard) && c.ProvesAbsence(ctx, cluster)
}

// IsAbsent is HasLeft without its proof: a proxy may have denied the access, or the workspace may be on a shard that is not listed.
func (c *Client) IsAbsent(ctx context.Context, cluster logicalcluster.Name) bool {
	return c.isAbsent(ctx, cluster, apierrors.IsForbidden)
}

func (c *Client) isAbsent(ctx context.Context, cluster logicalcluster.Name, isDenied func(error) bool) bool {
	w, err := c.workspace(cluster.Path())
	if err != nil {
		return false
	}
	if _, err := w.kcp.ApisV1alpha2().APIExports().List(ctx, metav1.ListOptions{Limit: 1}); !isDenied(err) {
		return false
	}
	home, err := c.Home(ctx)
	if err != nil {
		return false
	}
	bindings, err := c.BindingsTo(ctx, home)
	return err == nil && !slices.ContainsFunc(bindings, func(binding ConsumerBinding) bool { return binding.Cluster == cluster })
}

// frontProxyDenial is in the 403 of kcp's front-proxy for a workspace that it doesn't know, which may be on a shard that is down.
const frontProxyDenial = "workspace access not permitted"

// isDeniedByShard says whether a 403 comes from the authorizer of a shard, and not from a proxy before it.
func isDeniedByShard(err error) bool {
	return isRBACRefusal(err) && !apierrors.IsUnexpectedServerError(err) && !strings.Contains(err.Error(), frontProxyDenial)
}

// isEnding is false for krop's user if the provider's manifests are of an earlier release: then it may not know.
func (w *workspace) isEnding(ctx context.Context) (bool, error) {
	found, err := w.kcp.CoreV1alpha1().LogicalClusters().Get(ctx, corev1alpha1.LogicalClusterName, metav1.GetOptions{})
	if apierrors.IsForbidden(err) {
		return false, nil
	}
	return err == nil && found.DeletionTimestamp != nil, err
}

// letGo removes krop's finalizer from an export that somebody has deleted by hand. An export that is deleted with its workspace
// has to wait for its instances.
func (w *workspace) letGo(ctx context.Context, export *apisv1alpha2.APIExport) error {
	ending, err := w.isEnding(ctx)
	if err != nil {
		return err
	}
	if ending {
		return apierrors.NewForbidden(apiExports, export.Name, errors.New("the workspace is being deleted"))
	}
	return w.release(ctx, export.Name, export.UID)
}

// release removes krop's finalizer from an export.
func (w *workspace) release(ctx context.Context, name string, uid types.UID) error {
	exports := w.kcp.ApisV1alpha2().APIExports()
	err := retry.OnConflict(retry.DefaultRetry, func() error {
		export, err := exports.Get(ctx, name, metav1.GetOptions{})
		if err != nil || export.UID != uid || !slices.Contains(export.Finalizers, v1alpha1.Finalizer) {
			return err
		}
		// A patch, since a type of another version of kcp may lack fields.
		patch, err := json.Marshal(map[string]any{"metadata": map[string]any{
			"finalizers": v1alpha1.OthersFinalizers(export), "resourceVersion": export.ResourceVersion,
		}})
		if err != nil {
			return err
		}
		_, err = exports.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager})
		return err
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return explained(err, w.cluster, "patch", apiExports)
}
