package exposed

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/plane"
)

// HostError replaces an error of the host, which may name its nodes, addresses and users.
func (q Query) HostError(err error) error {
	denial, isDenied := plane.DeniedBy(err)
	switch {
	case apierrors.IsForbidden(err) && q.Exposure == v1alpha1.ExposeLogs:
		return apierrors.NewServiceUnavailable("krop may not read Pods or their logs on the host: ask the provider to grant that")
	case isDenied:
		return apierrors.NewServiceUnavailable(quote.Printable(denial.Error()) + " on the host: ask the provider to grant that")
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err):
		return apierrors.NewServiceUnavailable("the host has refused the request, perhaps for a quota or a policy: ask the provider")
	case errors.Is(err, ErrReplaced), apierrors.IsNotFound(err), apierrors.IsBadRequest(err):
		return ErrReplaced
	case errors.As(err, new(*budget.Over)):
		return apierrors.NewServiceUnavailable("the host has too many Pods or requests for krop: try again, or ask the provider")
	default:
		return apierrors.NewServiceUnavailable("the host did not answer: try again, or ask the provider")
	}
}

// Recorder takes events. *events.Recorder is one.
type Recorder interface {
	Record(at events.Place, object *unstructured.Unstructured, happened events.Event)
}

// Deed is what a user has done with an exposed child.
type Deed struct {
	// User is empty if kcp does not say who asks.
	User   string
	Child  Child
	Reason string
	// Text continues a sentence that begins with the user. It has no command, whose arguments may be secrets.
	Text string
}

// Record leaves an event on the instance that was asked for. It also writes a line to krop's log, since consumers can refuse events.
func (f *Found) Record(ctx context.Context, recorder Recorder, deed Deed) {
	klog.FromContext(ctx).Info("a user has reached an exposed resource", "reason", deed.Reason, "user", deed.User, "export", f.Key.Export.String(),
		"cluster", f.Key.Cluster.String(), "instance", klog.KRef(f.Key.Namespace, f.Key.Name), "node", deed.Child.Path, "exposure", f.Exposure)
	at := events.Place{Target: v1alpha1.TargetConsumer, Export: f.Key.Export, Consumer: f.Key.Cluster}
	message := fmt.Sprintf("%s %s, of resource %q", cmp.Or(quote.Printable(deed.User), "a user"), deed.Text, deed.Child.Path)
	recorder.Record(at, f.Instance.Object, events.Event{Reason: deed.Reason, Message: message, Requested: true})
}
