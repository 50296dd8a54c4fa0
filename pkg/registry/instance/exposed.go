package instance

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/workload/jobs"
	"go.opendefense.cloud/krop/pkg/workload/session"
)

// Exposed is what serves the subresources for exposed children.
type Exposed struct {
	Logs     Logs
	Sessions Sessions
	Jobs     *jobs.Starter
}

// Logs is what a request needs of podlog.Reader.
type Logs interface {
	Tail(ctx context.Context, key v1alpha1.InstanceKey, options wire.LogOptions) (string, error)
	Follow(ctx context.Context, key v1alpha1.InstanceKey, options wire.LogOptions) (session.Stream, error)
}

// Sessions is what a request needs of session.Opener.
type Sessions interface {
	Find(ctx context.Context, request session.Request) (pod string, _ error)
	Open(ctx context.Context, request session.Request) (session.Stream, error)
}

// exposedSubresources are served by an ExposedREST. A kind that exposes nothing has them too, to say so.
var exposedSubresources = []string{wire.LogSubresource, wire.ExecSubresource, wire.PortForwardSubresource, wire.RunSubresource}

// ExposedREST is the storage of the subresources log, exec, portforward and run. They answer with no object, so pkg/apiserver has its
// own handlers for them.
type ExposedREST struct {
	*Exposed
	// Main is the storage of the instances.
	Main rest.StandardStorage
}

var _ rest.Storage = ExposedREST{}

// New implements rest.Storage.
func (e ExposedREST) New() runtime.Object { return e.Main.New() }

// Destroy implements rest.Storage. The store belongs to the main resource.
func (ExposedREST) Destroy() {}

// UID is that of the instance with this name now. ctx has the workspace and the namespace.
func (e ExposedREST) UID(ctx context.Context, name string) (types.UID, error) {
	stored, err := e.Main.Get(ctx, name, &metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	return registry.AsObject(stored).GetUID(), nil
}
