// Package hosts serves the kind Host, and keeps a connection to the cluster of each. REST admits and stores Hosts. The Controller has a
// goroutine for each stored Host, which follows its Secret and probes its cluster, so that one that hangs delays no other.
package hosts

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/internal/clients/hostaccess"
	"go.opendefense.cloud/krop/internal/kinds/follow"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
)

// Providers knows what has become of providers' workspaces. *kcp.Client is one. Both methods return false if they can't tell.
type Providers interface {
	IsEnding(ctx context.Context, cluster logicalcluster.Name) bool
	HasLeft(ctx context.Context, cluster logicalcluster.Name) bool
}

// Config is what a Controller is made from.
type Config struct {
	Connector *hostaccess.Connector
	Providers Providers
	// GivenUp stores the Hosts that were deleted by force, for as long as something names them.
	GivenUp *etcd.Values
	// Owns says whether this replica writes the status of a workspace's Hosts. All replicas connect to them.
	Owns   func(logicalcluster.Name) bool
	Events *events.Recorder
	// GracePeriod is how long krop waits for the Hosts of a provider whose workspace it has lost.
	GracePeriod time.Duration
}

// Controller implements plane.Hosts. Safe for concurrent use.
type Controller struct {
	Config
	// subscribers, records and users are set before anything runs.
	subscribers []func(v1alpha1.HostKey)
	records     *registry.Records
	users       *Users

	followers *follow.Set[v1alpha1.HostKey, *follower]
	mutex     sync.Mutex
	changed   chan struct{} // closed and replaced when the state of any Host changes
}

var _ plane.Hosts = &Controller{}

// New makes a controller that knows no Host before Open.
func New(config Config) *Controller {
	registerMetrics()
	c := &Controller{Config: config, changed: make(chan struct{})}
	c.followers = follow.NewSet(keyOf, func(key v1alpha1.HostKey, loop *follow.Loop) *follower {
		return &follower{Controller: c, key: key, loop: loop}
	})
	return c
}

// Subscribe adds a function that is called when a Host has another connection, has lost it, or is gone. It must return quickly.
// Call Subscribe before Open.
func (c *Controller) Subscribe(changed func(v1alpha1.HostKey)) {
	c.subscribers = append(c.subscribers, changed)
}

// Open gives the controller the stored Hosts. ctx ends with the server.
func (c *Controller) Open(ctx context.Context, records *registry.Records, users *Users) {
	c.records, c.users = records, users
	c.followers.Open(ctx)
}

// Run follows all stored Hosts until ctx ends, and returns ctx's error when their connections are closed.
func (c *Controller) Run(ctx context.Context) error {
	var forgetting sync.WaitGroup
	defer forgetting.Wait()
	forgetting.Go(func() { wait.UntilWithContext(ctx, c.forgetGivenUp, forgetPeriod) })
	return c.followers.Run(ctx, c.records.ListerWatcher())
}

// state is what is known of a Host. Both fields are nil until its first probe has ended.
type state struct {
	connection *plane.HostConnection
	problem    error
}

func (c *Controller) stateOf(key v1alpha1.HostKey) (_ state, followed bool, changed <-chan struct{}) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if f, known := c.followers.Get(key); known {
		return f.state, true, c.changed
	}
	return state{}, false, c.changed
}

// publish makes a change, and tells all who wait for one. change is called with the mutex, and says whether it has changed anything.
func (c *Controller) publish(key v1alpha1.HostKey, change func() bool) {
	c.mutex.Lock()
	changed := change()
	if changed {
		close(c.changed)
		c.changed = make(chan struct{})
	}
	c.mutex.Unlock()
	if changed {
		for _, tell := range c.subscribers {
			tell(key)
		}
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
	if !c.followers.IsOpen() {
		return errUnread
	}
	switch _, _, err := c.get(ctx, key); {
	case apierrors.IsNotFound(err):
		return c.whyMissing(ctx, key)
	case err != nil:
		return errUnread
	}
	if _, isFollowed := c.followers.Follow(key); !isFollowed {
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

// get reads a Host from etcd.
func (c *Controller) get(ctx context.Context, key v1alpha1.HostKey) (*unstructured.Unstructured, *v1alpha1.Host, error) {
	stored, err := c.records.Get(ctx, recordKey(key))
	if err != nil {
		return nil, nil, err
	}
	host, err := decode(stored)
	return stored, host, err
}

func keyOf(host *unstructured.Unstructured) v1alpha1.HostKey {
	return v1alpha1.HostKey{Cluster: logicalcluster.From(host), Name: host.GetName()}
}

func recordKey(key v1alpha1.HostKey) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Cluster: key.Cluster, Name: key.Name}
}

func decode(object *unstructured.Unstructured) (*v1alpha1.Host, error) {
	host := &v1alpha1.Host{}
	return host, runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, host)
}
