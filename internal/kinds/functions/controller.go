// Package functions serves the kind Function, and keeps a connection to each function. REST admits and stores Functions. The Controller
// has a goroutine for each stored Function, which reads its Secret and probes it, so that one that hangs delays no other.
package functions

import (
	"context"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/internal/clients/dialer"
	"go.opendefense.cloud/krop/internal/clients/function"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/kinds/follow"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Planes reaches providers' workspaces. *plane.Set is one.
type Planes interface {
	plane.Planes
	DeniedTo(ctx context.Context, who user.Info, export v1alpha1.ExportKey, rights []plane.Right) ([]plane.Right, error)
}

// Images runs the Functions that have an image. Except for Admit, an error should be a *function.Problem in words for the provider.
type Images interface {
	// Admit checks a new Function. The error is a Status.
	Admit(ctx context.Context, f *v1alpha1.Function) error
	// Ensure creates, repairs and renews what the function needs. One replica calls it every few seconds.
	Ensure(ctx context.Context, f *v1alpha1.Function) error
	// Endpoint says how to reach the function. All replicas call it every few seconds.
	Endpoint(ctx context.Context, f *v1alpha1.Function) (function.Endpoint, error)
	// Remove deletes what Ensure has created, and returns nil once that is gone.
	Remove(ctx context.Context, f *v1alpha1.Function) error
}

// Config is what a Controller is made from.
type Config struct {
	// Planes reads Secrets and the rights of authors.
	Planes Planes
	// Allowed has the addresses that may be called with TLS, and AllowedPlaintext those that may be called without.
	Allowed, AllowedPlaintext dialer.AllowList
	// Images may be nil. Functions with an image are then rejected.
	Images    Images
	Providers deletion.Providers
	// Owns says whether this replica writes the status of a workspace's Functions. All replicas connect to them.
	Owns   func(logicalcluster.Name) bool
	Events *events.Recorder
	Limits budget.Limits
	// GracePeriod is how long krop keeps the Functions of a provider whose workspace it has lost.
	GracePeriod time.Duration
}

// Controller implements function.Connections. Safe for concurrent use.
type Controller struct {
	Config
	// records and users are set before anything runs.
	records *registry.Records
	users   Users

	followers *follow.Set[v1alpha1.FunctionKey, *follower]
}

var _ function.Connections = &Controller{}

// New makes a controller that knows no Function before Open.
func New(config Config) *Controller {
	function.RegisterMetrics()
	c := &Controller{Config: config}
	c.followers = follow.NewSet(func(f *unstructured.Unstructured) v1alpha1.FunctionKey { return keyOf(f) }, c.newFollower)
	return c
}

// Open gives the controller the stored Functions. ctx ends with the server.
func (c *Controller) Open(ctx context.Context, records *registry.Records, users Users) {
	c.records, c.users = records, users
	c.followers.Open(ctx)
}

// Run follows all stored Functions until ctx ends, and returns ctx's error when their connections are closed.
func (c *Controller) Run(ctx context.Context) error {
	return c.followers.Run(ctx, c.records.ListerWatcher())
}

var (
	errMissing = &function.Problem{Reason: v1alpha1.ReasonFunctionUnreachable, Message: "the provider's workspace has no such Function"}
	errUnread  = &function.Problem{Reason: v1alpha1.ReasonFunctionUnreachable, Message: "krop can't read the Function now"}
)

// Connection implements function.Connections. It only waits until the Function's endpoint has been read once.
func (c *Controller) Connection(ctx context.Context, key v1alpha1.FunctionKey) (*function.Connection, error) {
	if connect := assumed(ctx, key); connect != nil {
		return connect()
	}
	f, isFollowed := c.followers.Get(key)
	if !isFollowed && c.followers.IsOpen() { // its event may be on the way
		switch _, _, err := c.get(ctx, key); {
		case apierrors.IsNotFound(err):
			return nil, errMissing
		case err == nil:
			f, isFollowed = c.followers.Follow(key)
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
	_, f, err := c.get(ctx, key)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil && f.DeletionTimestamp == nil, err
}

// Names returns the sorted names of a workspace's Functions that are not being deleted.
func (c *Controller) Names(ctx context.Context, cluster logicalcluster.Name) (names []string, _ error) {
	stored, err := c.records.ListIn(ctx, cluster)
	for i := range stored {
		if stored[i].GetDeletionTimestamp() == nil {
			names = append(names, stored[i].GetName())
		}
	}
	slices.Sort(names)
	return names, err
}

// get reads a Function from etcd.
func (c *Controller) get(ctx context.Context, key v1alpha1.FunctionKey) (*unstructured.Unstructured, *v1alpha1.Function, error) {
	stored, err := c.records.Get(ctx, recordKey(key))
	if err != nil {
		return nil, nil, err
	}
	f, err := ownkind.Decode[v1alpha1.Function](stored)
	return stored, f, err
}

func recordKey(key v1alpha1.FunctionKey) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Cluster: key.Cluster, Name: key.Name}
}

func keyOf(f metav1.Object) v1alpha1.FunctionKey {
	return v1alpha1.FunctionKey{Cluster: logicalcluster.From(f), Name: f.GetName()}
}
