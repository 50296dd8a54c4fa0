package trial

import (
	"context"
	"fmt"

	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// labelTrial, on a Workspace, has the id of the trial that has made it.
const labelTrial = v1alpha1.Prefix + "trial"

// workspaceManifest takes the name, the trial's id and the shard.
const workspaceManifest = `
apiVersion: tenancy.kcp.io/v1alpha1
kind: Workspace
metadata: {name: %q, labels: {` + labelTrial + `: %q}}
spec:
  type: {path: root, name: universal}
  location: {selector: {matchLabels: {name: %q}}}
`

// workspace is one of the trial's own.
type workspace struct {
	name, path string
	// mayExist says that kcp was asked to create it, and has not refused.
	mayExist bool
	// cluster is known once it is ready.
	cluster string
}

func (t *trial) namePrefix() string { return "krop-trial-" + t.id + "-" }

func (t *trial) newWorkspace(role string, number int) *workspace {
	name := fmt.Sprintf("%s%s-%d", t.namePrefix(), role, number)
	return &workspace{name: name, path: t.Parent + ":" + name}
}

func (t *trial) workspacesOfParent() resource { return t.server.resource(t.Parent, workspacesPath) }

func (t *trial) owns(found workspaceObject) bool { return found.Labels[labelTrial] == t.id }

// configFor is the user's kubeconfig in a workspace.
func (t *trial) configFor(w *workspace) *rest.Config {
	config := rest.CopyConfig(t.REST)
	config.Host += "/clusters/" + w.path
	return config
}

// createWorkspace does not give up a request when ctx ends, or kcp could store the workspace after the cleanup has looked for it.
func (t *trial) createWorkspace(ctx context.Context, w *workspace, shard string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	err := t.workspacesOfParent().Create(context.WithoutCancel(ctx), fmt.Sprintf(workspaceManifest, w.name, t.id, shard))
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return diagnosedError{err, "Check that " + t.Parent + " exists, and that you may create workspaces of the type root:universal in it."}
	}
	w.mayExist = true
	return err
}

func (t *trial) checkWorkspace(ctx context.Context, w *workspace) error {
	found, err := get[workspaceObject](ctx, t.workspacesOfParent().named(w.name))
	switch {
	case err != nil:
		return err
	case !t.owns(found):
		return finalError{diagnosedError{fmt.Errorf("somebody else has made %s", w.path), "Run the trial again: it chooses other names."}}
	case found.Status.Phase != corev1alpha1.LogicalClusterPhaseReady:
		return found.Status.Conditions.notReady(w.path)
	}
	w.cluster = found.Spec.Cluster
	// A front-proxy learns of the workspace later.
	return pending(discard(t.server.resource(w.path, "/api/v1"+inNamespace).open(ctx)))
}
