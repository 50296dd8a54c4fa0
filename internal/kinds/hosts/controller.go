// Package hosts serves the kind Host, and keeps a connection to the cluster of each. A Host's reconciler follows its Secret, and
// probes its cluster.
package hosts

import (
	"context"
	"errors"
	"sync"

	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/hosts/hostaccess"
	"go.opendefense.cloud/krop/internal/kinds/hosts/moves"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// Config is what a Controller is made from.
type Config struct {
	*kinds.Runtime
	Connector *hostaccess.Connector
	// GivenUp stores the Hosts that were deleted by force, for as long as something names them.
	GivenUp *etcd.Values
}

// Controller implements plane.Hosts. Safe for concurrent use.
type Controller struct {
	Config
	// Mover must be set before Open. Its planes need the controller.
	Mover *moves.Mover
	// subscribers, objects and users are set before anything runs.
	subscribers []func(v1alpha1.HostKey)
	objects     *kinds.Objects[v1alpha1.Host]
	users       *Users

	loops   *kinds.Controller[*reconciler]
	changed concurrent.Signal // when the state of any Host changes
}

var _ plane.Hosts = &Controller{}

// New makes a controller that knows no Host before Open.
func New(config Config) *Controller {
	registerMetrics()
	c := &Controller{Config: config}
	c.loops = kinds.NewController(config.Runtime, kinds.Options{Kind: "Host", Timeout: passTimeout}, c.newReconciler)
	return c
}

// Subscribe adds a function that is called when a Host has another connection, has lost it, or is gone. It must return quickly.
// Call Subscribe before Open.
func (c *Controller) Subscribe(changed func(v1alpha1.HostKey)) {
	c.subscribers = append(c.subscribers, changed)
}

// Open gives the controller the stored Hosts, and returns their REST storage. ctx ends with the server.
func (c *Controller) Open(ctx context.Context, store *kind.Store, users *Users) *kinds.REST[v1alpha1.Host] {
	c.objects, c.users = kinds.NewObjects[v1alpha1.Host](c.Runtime, store), users
	c.loops.Open(ctx)
	return kinds.NewREST(c.objects, budget.Hosts, func() kinds.Admission[v1alpha1.Host] { return admission{c} }, keepIdentity)
}

// Run follows all stored Hosts until ctx ends, and returns ctx's error when their connections are closed.
func (c *Controller) Run(ctx context.Context) error {
	var forgetting sync.WaitGroup
	defer forgetting.Wait()
	forgetting.Go(func() { wait.UntilWithContext(ctx, c.forgetGivenUp, forgetPeriod) })
	return c.loops.Run(ctx, c.objects.Records.ListerWatcher())
}

// state is what is known of a Host. Both fields are nil until its first probe has ended.
type state struct {
	connection *plane.HostConnection
	problem    error
}

func (c *Controller) stateOf(key v1alpha1.HostKey) (_ state, followed bool, changed <-chan struct{}) {
	changed = c.changed.Changed()
	if f, known := c.loops.Get(kinds.Key(key)); known {
		return *f.state.Load(), true, changed
	}
	return state{}, false, changed
}

// publish tells of a change.
func (c *Controller) publish(key kinds.Key) {
	c.changed.Broadcast()
	for _, tell := range c.subscribers {
		tell(v1alpha1.HostKey(key))
	}
}

// Connection implements plane.Hosts. It only waits for the first probe of a Host.
func (c *Controller) Connection(ctx context.Context, key v1alpha1.HostKey) (*plane.HostConnection, error) {
	for {
		now, followed, changed := c.stateOf(key)
		if !followed {
			now.problem = c.find(ctx, key)
		}
		switch {
		case now.connection != nil:
			return now.connection, nil
		case now.problem != nil:
			return nil, &plane.HostError{Host: key, Cause: now.problem}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, &plane.HostError{Host: key, Cause: errConnecting}
		}
	}
}

var (
	errConnecting = errors.New("krop is still connecting to it")
	errUnread     = errors.New("krop can't read it now")
)

// find looks for a Host of which no event has come yet, and follows it. Otherwise it says why there is none.
func (c *Controller) find(ctx context.Context, key v1alpha1.HostKey) error {
	if !c.loops.IsOpen() {
		return errUnread
	}
	switch _, err := c.objects.Get(ctx, kinds.Key(key)); {
	case errors.Is(err, kinds.ErrGone):
		return c.whyMissing(ctx, key)
	case err != nil:
		return errUnread
	}
	if _, isFollowed := c.loops.Follow(kinds.Key(key)); !isFollowed {
		return errUnread
	}
	return nil
}

// Await implements plane.Hosts.
func (c *Controller) Await(ctx context.Context, key v1alpha1.HostKey) *plane.HostConnection {
	for ctx.Err() == nil {
		now, _, changed := c.stateOf(key)
		if now.connection != nil {
			return now.connection
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// Spec returns what is stored of a Host.
func (c *Controller) Spec(ctx context.Context, key v1alpha1.HostKey) (v1alpha1.HostSpec, error) {
	host, err := c.objects.Get(ctx, kinds.Key(key))
	if err != nil {
		return v1alpha1.HostSpec{}, &plane.HostError{Host: key, Cause: errUnread}
	}
	return host.Spec, nil
}
