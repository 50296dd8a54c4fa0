package respite

import (
	"context"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

// ErrUnreadable is wrapped by all errors of Workspaces. Its own text names no address, and is for users.
var ErrUnreadable = errors.New("krop can't read whether the workspace is being deleted")

var errBindingsUnknown = errors.New("its bindings are not known yet")

var logicalCluster = plane.Object{GVR: claimscope.WorkspaceEndClaim.GroupResource().WithVersion("v1alpha1"), Name: "cluster"}

// Claims knows what consumers have accepted. kcp.Bindings implements it.
type Claims interface {
	Unaccepted(export v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) (missing []v1alpha1.PermissionClaim, known bool)
}

// Workspaces reads whether consumers' workspaces are being deleted. Safe for concurrent use.
type Workspaces struct {
	Planes plane.Planes
	// Claims may be nil. Then no workspace is read.
	Claims Claims
}

// IsClaimMissing says whether it is known that krop may not read a workspace. It makes no request.
func (w Workspaces) IsClaimMissing(export v1alpha1.ExportKey, consumer logicalcluster.Name) bool {
	isMissing, _ := w.claim(export, consumer)
	return isMissing
}

func (w Workspaces) claim(export v1alpha1.ExportKey, consumer logicalcluster.Name) (isMissing, isKnown bool) {
	if w.Claims == nil {
		return true, true
	}
	missing, isKnown := w.Claims.Unaccepted(export, consumer, []v1alpha1.PermissionClaim{claimscope.Wide(claimscope.WorkspaceEndClaim)})
	return len(missing) > 0, isKnown
}

// IsDeleting reads a workspace's LogicalCluster. Without the claim, it is false and makes no request. A 403 or a 404 is an error like
// any other: kcp gives these answers before it has applied the claim, and also for a workspace that is nearly gone.
func (w Workspaces) IsDeleting(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name) (bool, error) {
	isMissing, isKnown := w.claim(export, consumer)
	if !isKnown {
		return false, unreadable(errBindingsUnknown)
	}
	if isMissing {
		return false, nil
	}
	workspace, err := w.Planes.For(ctx, v1alpha1.TargetConsumer, export, consumer)
	if err != nil {
		return false, unreadable(err)
	}
	cluster, err := workspace.Get(ctx, logicalCluster)
	if err != nil {
		return false, unreadable(err)
	}
	return cluster.GetDeletionTimestamp() != nil, nil
}

// unreadable keeps only the text of the cause, so that no caller takes its NotFound for that of an instance.
func unreadable(cause error) error { return fmt.Errorf("%w: %s", ErrUnreadable, cause.Error()) }
