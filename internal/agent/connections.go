package agent

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/concurrent/keyed"
	"go.opendefense.cloud/krop/pkg/transport/remote"
)

// connections has a goroutine for each Connection, which checks its workspace.
type connections struct {
	directory *directory
	changed   *concurrent.Signal
	states    board[connectionState]
}

// connectionKey is all that a client depends on. If it changes, the client in use stays until its successor is checked.
type connectionKey struct {
	name       string
	uid        types.UID
	generation int64
	spec       api.ConnectionSpec
	kubeconfig string
}

// connectionState is the result of a check. It has a workspace or a problem, or neither until the identity is pinned.
type connectionState struct {
	uid        types.UID
	generation int64
	workspace  *client
	problem    api.Problem
	// identity is that of the workspace that has answered.
	identity string
}

func (c *connections) run(ctx context.Context) {
	var checks keyed.Group[connectionKey]
	defer checks.Wait()
	for {
		changed := c.changed.Changed()
		var keys []connectionKey
		for _, connection := range c.directory.allConnections() {
			secret := connection.Spec.KubeconfigSecretRef
			kubeconfig := string(c.directory.secretValue(secret.Name, secret.Key))
			keys = append(keys, connectionKey{connection.Name, connection.UID, connection.Generation, connection.Spec, kubeconfig})
		}
		checks.Set(ctx, keys, c.follow)
		exists := func(name string) bool {
			return slices.ContainsFunc(keys, func(key connectionKey) bool { return key.name == name })
		}
		for _, name := range c.states.keep(exists) {
			connectionReady.DeleteLabelValues(name)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

func (c *connections) follow(ctx context.Context, key connectionKey) {
	workspace, err := c.open(key)
	if err != nil {
		c.publish(ctx, key, connectionState{problem: api.ProblemOf(err, api.ReasonInvalidKubeconfig)})
		return
	}
	for known := (api.Problem{}); ; {
		var state connectionState
		err := check(ctx, known, func(ctx context.Context) (err error) {
			state.identity, err = identify(ctx, workspace, key.spec.Identity)
			return err
		})
		known = steady(known, api.ProblemOf(err, api.ReasonUnreachable))
		if state.problem = known; err == nil && key.spec.Identity != "" {
			state.workspace = workspace
		}
		c.publish(ctx, key, state)
		if concurrent.Sleep(ctx, intervalAfter(known)) != nil {
			return
		}
	}
}

func (c *connections) open(key connectionKey) (*client, error) {
	secret := key.spec.KubeconfigSecretRef
	if key.kubeconfig == "" {
		return nil, fmt.Errorf("the agent's namespace %s has no Secret %s with the key %s", c.directory.namespace, secret.Name, secret.Key)
	}
	config, err := remote.ParseWorkspace([]byte(key.kubeconfig))
	if err != nil {
		return nil, fmt.Errorf("the kubeconfig in the Secret %s: %w", secret.Name, err)
	}
	return newClient(config, instance.InWorkspace)
}

func identify(ctx context.Context, workspace *client, pinned string) (string, error) {
	cluster, err := workspace.metadata.Resource(api.LogicalClusters).Get(ctx, api.LogicalCluster, metav1.GetOptions{})
	switch {
	case apierrors.IsUnauthorized(err), apierrors.IsForbidden(err):
		return "", api.Problemf(api.ReasonUnauthorized, "the workspace rejects the credentials; krop connect issues new ones: %v", err)
	case apierrors.IsNotFound(err):
		return "", api.Problemf(api.ReasonInvalidKubeconfig, "the kubeconfig's server is no workspace of kcp: %v", err)
	case err != nil:
		return "", fmt.Errorf("the workspace can't be reached: %w", err)
	case pinned != "" && string(cluster.UID) != pinned:
		return "", api.Problemf(api.ReasonOtherWorkspace, "the kubeconfig leads to another workspace than before: to use it, set spec.identity to %s", cluster.UID)
	default:
		return string(cluster.UID), nil
	}
}

func (c *connections) publish(ctx context.Context, key connectionKey, state connectionState) {
	state.uid, state.generation = key.uid, key.generation
	if !c.states.set(ctx, key.name, state) {
		return
	}
	connectionReady.WithLabelValues(key.name).Set(number(state.workspace != nil))
	if state.problem.Exists() {
		klog.FromContext(ctx).Error(state.problem, "not connected", "connection", key.name, "reason", state.problem.Reason)
	} else if state.workspace != nil {
		klog.FromContext(ctx).Info("connected", "connection", key.name)
	}
}

// workspaceOf returns the client of a Connection, or why there is none. Both are zero until the first check has ended.
func (c *connections) workspaceOf(name string) (*client, api.Problem) {
	connection, exists := c.directory.connection(name)
	state := c.states.get(name)
	switch {
	case !exists:
		return nil, api.Problem{Reason: api.ReasonNotConnected, Message: "there is no Connection " + name}
	case state.uid != connection.GetUID():
		return nil, api.Problem{}
	case state.problem.Exists():
		return nil, api.Problem{Reason: api.ReasonNotConnected, Message: fmt.Sprintf("the Connection %s is not ready: %s", name, state.problem)}
	default:
		return state.workspace, api.Problem{}
	}
}
