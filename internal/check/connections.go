package check

import (
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// WrongHost says that the cluster at the host's address is not the pinned one.
	WrongHost Problem = "WrongHost"
	// NotRouted is said of blueprints whose kind kcp doesn't send to krop any more, and of shards that don't reach krop.
	NotRouted Problem = "NotRouted"
)

// readOnlyPins leaves it to the server to pin a host.
type readOnlyPins struct{ plane.HostPins }

// Put implements plane.HostPins.
func (readOnlyPins) Put(context.Context, string, []byte) error { return nil }

// checkConnections checks that krop sees all of kcp and the right host, and that kcp reaches krop.
func (l *look) checkConnections(ctx context.Context) error {
	l.checkShards(ctx)
	if err := l.config.Planes.VerifyHost(ctx); errors.Is(err, plane.ErrWrongHost) {
		l.record(Difference{
			Problem: WrongHost, Plane: l.planeOf(location{}), Object: "identity", Message: err.Error(),
			Action: "do what the message says; krop changes nothing on this cluster until then",
		})
	} else if err != nil {
		l.notChecked("the host's identity", err)
	}
	return each(ctx, l.blueprints, l.checkRoute)
}

// checkRoute reads the blueprint's kind through one binding on each shard.
func (l *look) checkRoute(ctx context.Context, b *blueprint) {
	if b.Spec.Schema == nil {
		return
	}
	for _, consumer := range l.consumerOnEachShard(b.export) {
		resource := schema.ParseGroupResource(b.export.Name).WithVersion(b.Spec.Schema.APIVersion)
		if err := l.config.Published.ProbeRoute(ctx, b.export, consumer, resource); errors.Is(err, kcp.ErrRouteLost) {
			l.record(Difference{
				Problem: NotRouted, Plane: l.planeOf(b.at), Object: b.at.String(), Message: err.Error(),
				Action: "krop repairs it while it runs; if not, see the blueprint's condition Serving, and follow the message",
			})
		} else if err != nil {
			l.notChecked("the route to "+b.export.String(), err)
		}
	}
}
