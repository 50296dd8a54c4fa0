package functions

import (
	"context"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

var errNoImages = &functionclient.Problem{Reason: v1alpha1.ReasonFunctionUnreachable, Message: "this krop runs no images: run the function yourself, and set spec.address"}

// errWithdrawn marks a Secret that is certainly gone. After other errors, the last certificate stays in use.
var errWithdrawn = errors.New("the certificate is withdrawn")

// dialerFor returns the dialer for a Function's address, and the flag that has its allow list.
func (c *Controller) dialerFor(f *v1alpha1.Function) (_ dialer.Dialer, flag string) {
	if f.Spec.Plaintext {
		return c.AllowedPlaintext.For(logicalcluster.From(f)), "--allowed-plaintext-addresses"
	}
	return c.Allowed.For(logicalcluster.From(f)), "--allowed-addresses"
}

// endpointOf is for a stored Function. The errors of its calls become its events, which only the provider sees.
func (c *Controller) endpointOf(ctx context.Context, f *v1alpha1.Function) (functionclient.Endpoint, error) {
	endpoint, err := c.locate(ctx, f)
	about := f.ObjectMeta.DeepCopy()
	endpoint.Report = func(message string) {
		c.objects.Event(about, events.Event{Warning: true, Reason: v1alpha1.ReasonCallFailed, Message: message})
	}
	return endpoint, err
}

// locate says how to reach a function now.
func (c *Controller) locate(ctx context.Context, f *v1alpha1.Function) (functionclient.Endpoint, error) {
	if f.Spec.Image != "" {
		if c.Images == nil {
			return functionclient.Endpoint{}, errNoImages
		}
		return c.Images.Endpoint(ctx, f)
	}
	guarded, _ := c.dialerFor(f)
	endpoint := functionclient.Endpoint{Address: f.Spec.Address, Plaintext: f.Spec.Plaintext, Dial: guarded.DialContext}
	if f.Spec.TLSSecretRef == nil {
		return endpoint, nil
	}
	secret, err := ownkind.ReadSecret(ctx, c.Planes, logicalcluster.From(f), *f.Spec.TLSSecretRef)
	if err != nil {
		return endpoint, secretProblem(*f.Spec.TLSSecretRef, err)
	}
	endpoint.CA, endpoint.Certificate, endpoint.Key = secret.Data[corev1.ServiceAccountRootCAKey], secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey]
	return endpoint, nil
}

// connect returns a connection that the caller closes.
func (c *Controller) connect(ctx context.Context, f *v1alpha1.Function) (*functionclient.Connection, error) {
	endpoint, err := c.locate(ctx, f)
	if err != nil {
		return nil, err
	}
	return functionclient.Connect(endpoint, c.Limits)
}

func secretProblem(from v1alpha1.SecretReference, err error) *functionclient.Problem {
	name := from.Namespace + "/" + from.Name
	problem := &functionclient.Problem{Reason: v1alpha1.ReasonSecretUnavailable, Message: fmt.Sprintf("the Secret %s can't be read now", name), Cause: err}
	switch {
	case plane.IsGone(err):
		problem.Message, problem.Cause = fmt.Sprintf("the Secret %s does not exist", name), errWithdrawn
	case apierrors.IsForbidden(err):
		problem.Message = fmt.Sprintf("krop may not get the Secret %s: grant that to its user in this workspace", name)
	}
	return problem
}
