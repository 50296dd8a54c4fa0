// Package functions serves the kind Function, and keeps a connection to each function. A Function's reconciler reads its Secret,
// runs its image, and probes it.
package functions

import (
	"context"
	"errors"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// Images runs the Functions that have an image. Except for Admit, an error should be a *functionclient.Problem in words for the provider.
type Images interface {
	// Admit checks a new or changed Function. The error is a Status.
	Admit(ctx context.Context, f *v1alpha1.Function) error
	// Ensure creates, repairs and renews what the function needs. One replica calls it every few seconds.
	Ensure(ctx context.Context, f *v1alpha1.Function) error
	// Endpoint says how to reach the function. All replicas call it every few seconds.
	Endpoint(ctx context.Context, f *v1alpha1.Function) (functionclient.Endpoint, error)
	// Remove deletes what Ensure has created, and returns nil once that is gone.
	Remove(ctx context.Context, f *v1alpha1.Function) error
}

// Config is what a Controller is made from.
type Config struct {
	*kinds.Runtime
	// Planes reads Secrets and the rights of authors.
	Planes kinds.Planes
	// Allowed has the addresses that may be called with TLS, and AllowedPlaintext those that may be called without.
	Allowed, AllowedPlaintext dialer.AllowList
	// Images may be nil. Functions with an image are then rejected.
	Images Images
}

// Controller implements functionclient.Connections. Safe for concurrent use.
type Controller struct {
	Config
	// objects and users are set before anything runs.
	objects *kinds.Objects[v1alpha1.Function]
	users   Users

	loops *kinds.Controller[*reconciler]
}

var _ functionclient.Connections = &Controller{}

// New makes a controller that knows no Function before Open.
func New(config Config) *Controller {
	functionclient.RegisterMetrics()
	c := &Controller{Config: config}
	c.loops = kinds.NewController(config.Runtime, kinds.Options{Kind: "Function", Timeout: passTimeout}, c.newReconciler)
	return c
}

// Open gives the controller the stored Functions, and returns their REST storage. ctx ends with the server.
func (c *Controller) Open(ctx context.Context, store *kind.Store, users Users) *kinds.REST[v1alpha1.Function] {
	c.objects, c.users = kinds.NewObjects[v1alpha1.Function](c.Runtime, store), users
	c.loops.Open(ctx)
	return kinds.NewREST(c.objects, budget.Functions, func() kinds.Admission[v1alpha1.Function] { return admission{c} })
}

// Run follows all stored Functions until ctx ends, and returns ctx's error when their connections are closed.
func (c *Controller) Run(ctx context.Context) error {
	return c.loops.Run(ctx, c.objects.Records.ListerWatcher())
}

var (
	errMissing = &functionclient.Problem{Reason: v1alpha1.ReasonFunctionUnreachable, Message: "the provider's workspace has no such Function"}
	errUnread  = &functionclient.Problem{Reason: v1alpha1.ReasonFunctionUnreachable, Message: "krop can't read the Function now"}
)

// Connection implements functionclient.Connections. It only waits until the Function's endpoint has been read once.
func (c *Controller) Connection(ctx context.Context, key v1alpha1.FunctionKey) (*functionclient.Connection, error) {
	if connect := assumed(ctx, key); connect != nil {
		return connect()
	}
	f, isFollowed := c.loops.Get(kinds.Key(key))
	if !isFollowed && c.loops.IsOpen() { // its event may be on the way
		switch _, err := c.objects.Get(ctx, kinds.Key(key)); {
		case errors.Is(err, kinds.ErrGone):
			return nil, errMissing
		case err == nil:
			f, isFollowed = c.loops.Follow(kinds.Key(key))
		}
	}
	if !isFollowed {
		return nil, errUnread
	}
	select {
	case <-f.started:
		now := f.state.Load()
		return now.connection, now.problem
	case <-ctx.Done():
		return nil, errUnread
	}
}

// Exists says whether a Function is stored, and is not being deleted.
func (c *Controller) Exists(ctx context.Context, key v1alpha1.FunctionKey) (bool, error) {
	if assumed(ctx, key) != nil {
		return true, nil
	}
	f, err := c.objects.Get(ctx, kinds.Key(key))
	if errors.Is(err, kinds.ErrGone) {
		return false, nil
	}
	return err == nil && f.DeletionTimestamp == nil, err
}

// Names returns the sorted names of a workspace's Functions that are not being deleted.
func (c *Controller) Names(ctx context.Context, cluster logicalcluster.Name) (names []string, _ error) {
	stored, err := c.objects.Records.ListIn(ctx, cluster)
	for i := range stored {
		if stored[i].GetDeletionTimestamp() == nil {
			names = append(names, stored[i].GetName())
		}
	}
	slices.Sort(names)
	return names, err
}
