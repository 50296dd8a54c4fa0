// Package packages serves the kind Package. Admission chooses versions in the request, checks what they would do, and stores their content.
// The Controller has a goroutine for each workspace with Packages, which writes that content through the REST storages of its kinds. It
// never calls a registry.
//
// Start reading at revise in admission.go, and continue at run in pass.go.
package packages

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// Discovery finds the kinds of a workspace. *plane.Schemas is one.
type Discovery interface {
	// Resource fails with *plane.UnknownKindError if the kind is not served.
	Resource(ctx context.Context, gvk schema.GroupVersionKind) (_ schema.GroupVersionResource, namespaced bool, _ error)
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
	*kinds.Runtime
	// Store has the Packages, and Contents what their revisions pin.
	Store    *kind.Store
	Contents *etcd.Blobs
	// Installable has the kinds by their names.
	Installable map[string]Installable
	// Revisions are those of blueprints, which keep the Functions that they name.
	Revisions *registry.Records
	// Instances counts those of a published blueprint.
	Instances func(ctx context.Context, export v1alpha1.ExportKey) (int, error)
	// AssumeFunction lets the dry runs with the returned context use a Function that is not stored. With a nil spec, it can't be called.
	AssumeFunction func(ctx context.Context, key v1alpha1.FunctionKey, spec *v1alpha1.FunctionSpec) context.Context
	Planes         kinds.Planes
	Discover       func(ctx context.Context, provider logicalcluster.Name) (Discovery, error)
	// OwnUser is the name of krop's user on a plane.
	OwnUser func(ctx context.Context, provider logicalcluster.Name, target v1alpha1.Target, host v1alpha1.HostKey) (string, error)
	// Allowed has the addresses of the registries. Proxy is nil if they are reached directly.
	Allowed dialer.AllowList
	Proxy   *dialer.Proxy
}

// Controller installs the stored Packages.
type Controller struct {
	Config
	objects *kinds.Objects[v1alpha1.Package]
	loops   *kinds.Controller[*reconciler]
	// choosing lets one request at a time choose the versions of a workspace.
	choosing concurrent.Slots[logicalcluster.Name]
}

// New makes a controller, and starts nothing.
func New(config Config) *Controller {
	registerMetrics()
	c := &Controller{Config: config, objects: kinds.NewObjects[v1alpha1.Package](config.Runtime, config.Store, v1alpha1.ReasonInstalling, v1alpha1.ReasonDeleting)}
	c.loops = kinds.NewController(c.Runtime, kinds.Options{Kind: "Package", Timeout: passTimeout, ByWorkspace: true}, func(loop *kinds.Loop) *reconciler {
		return &reconciler{Controller: c, loop: loop}
	})
	return c
}

// REST serves the Packages.
func (c *Controller) REST() rest.StandardStorage {
	return kinds.NewREST(c.objects, budget.Packages, func() kinds.Admission[v1alpha1.Package] { return &admission{Controller: c} })
}

// Run installs Packages and collects their content until ctx ends, and returns ctx's error.
func (c *Controller) Run(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return c.loops.Run(ctx, c.objects.Records.ListerWatcher()) })
	running.Go(func() error { return c.collect(ctx) })
	running.Go(func() error { return informer.Run(ctx, c.Revisions.ListerWatcher(), revisionEvents{c}) })
	for _, of := range c.Installable {
		running.Go(func() error { return informer.Run(ctx, of.Records.ListerWatcher(), newObjectEvents(c)) })
	}
	return running.Wait()
}

// packagesIn reads the Packages of a workspace from etcd.
func (c *Controller) packagesIn(ctx context.Context, cluster logicalcluster.Name) ([]*v1alpha1.Package, error) {
	return c.objects.In(etcd.WithoutCache(ctx), cluster)
}
