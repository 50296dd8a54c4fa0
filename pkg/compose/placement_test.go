package compose

import (
	"context"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// firstHostClosed is a fleet whose Host "first" takes no instance, for a reason that may be nil.
type firstHostClosed struct {
	noFleet
	why error
}

func (f firstHostClosed) IsSchedulable(_ context.Context, host v1alpha1.HostKey) (bool, error) {
	if host.Name != "first" || f.why == nil {
		return host.Name != "first", nil
	}
	return false, &plane.HostError{Host: host, Cause: f.why}
}

// The first Host may have the data of an earlier instance with this name.
func TestANewInstanceSkipsNoHostWhoseStateIsUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		why  error
		want string
	}{
		"unschedulable": {nil, "second"},
		"missing":       {plane.ErrNoSuchHost, "second"},
		"gone":          {plane.ErrHostGone, "second"},
		"unread":        {errors.Join(plane.ErrNotReachable, context.DeadlineExceeded), ""},
	} {
		program := &engine.Program{Hosts: []string{"first", "second"}, Nodes: []engine.Node{{Target: v1alpha1.TargetHost}}}
		w := &work{scope: &scope{composer: New(new(plane.Set), nil), request: Request{Program: program, Instance: &unstructured.Unstructured{}}}}
		w.scope.composer.Fleet = firstHostClosed{why: c.why}
		err := w.schedule(t.Context())
		if w.scope.request.host != c.want || apierrors.IsServiceUnavailable(err) != (c.want == "") {
			t.Errorf("after a Host that is %s, the instance gets %q and %v, want %q or else 503", name, w.scope.request.host, err, c.want)
		}
	}
}
