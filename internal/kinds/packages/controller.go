// Package packages serves the kind Package. REST chooses versions in the request, checks what they would do, and stores their content.
// The Controller has a goroutine for each workspace with Packages, which writes that content through the REST storages of its kinds. It
// never calls a registry.
//
// Start reading at revise in admission.go, and continue at check in follower.go.
package packages

import (
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/internal/clients/dialer"
	"go.opendefense.cloud/krop/internal/concurrent/informer"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/kinds/follow"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// Planes reads Secrets and the rights of authors in providers' workspaces. *plane.Set is one.
type Planes interface {
	plane.Planes
	DeniedTo(ctx context.Context, who user.Info, export v1alpha1.ExportKey, rights []plane.Right) ([]plane.Right, error)
}

// Installable is a kind whose objects packages install.
type Installable struct {
	Kind *kind.Kind
	// Storage is the one that serves users, so that all of its checks hold.
	Storage rest.StandardStorage
	Records *registry.Records
}

// Config is what a Controller is made from.
type Config struct {
	// Packages are the stored ones, and Contents has what their revisions pin.
	Packages *registry.Records
	Contents *etcd.Blobs
	// Installable has the kinds by their names.
	Installable map[string]Installable
	// Instances counts those of a published blueprint.
	Instances func(ctx context.Context, export v1alpha1.ExportKey) (int, error)
	// AssumeFunction lets the dry runs with the returned context use a Function that is not stored. With a nil spec, it can't be called.
	AssumeFunction func(ctx context.Context, key v1alpha1.FunctionKey, spec *v1alpha1.FunctionSpec) context.Context
	Planes         Planes
	// OwnUser is the name of krop's user on a plane.
	OwnUser func(ctx context.Context, provider logicalcluster.Name, target v1alpha1.Target, host v1alpha1.HostKey) (string, error)
	// Allowed has the addresses of the registries.
	Allowed   dialer.AllowList
	Providers deletion.Providers
	// Owns says whether this replica installs a workspace's Packages.
	Owns   func(logicalcluster.Name) bool
	Events *events.Recorder
	Limits budget.Limits
	// GracePeriod is how long krop keeps the Packages of a provider whose workspace it has lost.
	GracePeriod time.Duration
}

// Controller installs the stored Packages.
type Controller struct {
	Config
	followers *follow.Set[logicalcluster.Name, *follower]
}

// New makes a controller, and starts nothing.
func New(config Config) *Controller {
	registerMetrics()
	c := &Controller{Config: config}
	c.followers = follow.NewSet(
		func(p *unstructured.Unstructured) logicalcluster.Name { return logicalcluster.From(p) },
		func(cluster logicalcluster.Name, loop *follow.Loop) *follower {
			return &follower{Controller: c, cluster: cluster, loop: loop}
		})
	return c
}

// Run installs Packages and collects their content until ctx ends, and returns ctx's error.
func (c *Controller) Run(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	c.followers.Open(ctx)
	running.Go(func() error { return c.followers.Run(ctx, c.Packages.ListerWatcher()) })
	running.Go(func() error { return c.collect(ctx) })
	for _, of := range c.Installable {
		running.Go(func() error { return informer.Run(ctx, of.Records.ListerWatcher(), newObjectEvents(c)) })
	}
	return running.Wait()
}

// packagesIn reads the Packages of a workspace from etcd.
func (c *Controller) packagesIn(ctx context.Context, cluster logicalcluster.Name) ([]*v1alpha1.Package, error) {
	stored, err := c.Packages.ListIn(etcd.WithoutCache(ctx), cluster)
	if err != nil {
		return nil, err
	}
	packages := make([]*v1alpha1.Package, len(stored))
	for i := range stored {
		if packages[i], err = ownkind.Decode[v1alpha1.Package](&stored[i]); err != nil {
			return nil, err
		}
	}
	return packages, nil
}

func keyOf(p *v1alpha1.Package) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Cluster: logicalcluster.From(p), Name: p.Name}
}
