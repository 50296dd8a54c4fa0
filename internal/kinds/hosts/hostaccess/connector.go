// Package hostaccess reaches the cluster that a Host names. It reads the kubeconfig, connects within the administrator's allow list, and
// asks the cluster who it is. The server and krop check share it.
package hostaccess

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// Secrets is the resource that has kubeconfigs.
var Secrets = corev1.SchemeGroupVersion.WithResource("secrets")

// Problem says why a Host can't be used, in words for its provider. It wraps no error: a NotFound of the Secret must not pass for
// that of a child.
type Problem struct {
	// Reason is that of the condition Ready.
	Reason  string
	Message string
	// Unread says that the Secret may well be there and be right.
	Unread bool
}

// Error is the message.
func (p *Problem) Error() string { return p.Message }

// ProblemOf returns the Problem that an error is. It is nil for nil.
func ProblemOf(err error) *Problem {
	if problem, ok := errors.AsType[*Problem](err); ok || err == nil {
		return problem
	}
	return &Problem{Reason: v1alpha1.ReasonHostUnreachable, Message: "the cluster can't be reached"}
}

// Connector connects to the Hosts of all providers. Safe for concurrent use.
type Connector struct {
	// Planes reads the Secrets.
	Planes  *plane.Set
	Allowed dialer.AllowList
}

// KeyOf names a stored Host.
func KeyOf(host *v1alpha1.Host) v1alpha1.HostKey {
	return v1alpha1.HostKey{Cluster: logicalcluster.From(host), Name: host.Name}
}

// ReadKubeconfig reads the kubeconfig of a Host from its provider's workspace. The error is a *Problem.
func (c *Connector) ReadKubeconfig(ctx context.Context, provider logicalcluster.Name, from v1alpha1.KubeconfigReference) ([]byte, error) {
	secret, err := c.readSecret(ctx, provider, from)
	problem := &Problem{Reason: v1alpha1.ReasonSecretUnavailable}
	name := from.Namespace + "/" + from.Name
	switch {
	case plane.IsGone(err):
		problem.Message = fmt.Sprintf("the Secret %s does not exist", name)
	case apierrors.IsForbidden(err):
		problem.Message, problem.Unread = fmt.Sprintf("krop may not get the Secret %s: grant that to its user in this workspace", name), true
	case err != nil:
		problem.Message, problem.Unread = fmt.Sprintf("the Secret %s can't be read now", name), true
	default:
		encoded, _, _ := unstructured.NestedString(secret.Object, "data", from.Key)
		if kubeconfig, err := base64.StdEncoding.DecodeString(encoded); err == nil && len(kubeconfig) > 0 {
			return kubeconfig, nil
		}
		problem.Reason, problem.Message = v1alpha1.ReasonKubeconfigRejected, fmt.Sprintf("the Secret %s has no data under the key %q", name, from.Key)
	}
	return nil, problem
}

func (c *Connector) readSecret(ctx context.Context, provider logicalcluster.Name, from v1alpha1.KubeconfigReference) (*unstructured.Unstructured, error) {
	workspace, err := c.Planes.For(ctx, v1alpha1.TargetProvider, v1alpha1.ExportKey{Cluster: provider}, provider)
	if err != nil {
		return nil, err
	}
	return workspace.Get(ctx, plane.Object{GVR: Secrets, Namespace: from.Namespace, Name: from.Name})
}

// Open reads the kubeconfig, and returns a link to a cluster that has the right identity. The error is a *Problem.
func (c *Connector) Open(ctx context.Context, provider logicalcluster.Name, spec v1alpha1.HostSpec) (*Link, Contact, error) {
	kubeconfig, err := c.ReadKubeconfig(ctx, provider, spec.KubeconfigSecretRef)
	if err != nil {
		return nil, Contact{}, err
	}
	link, err := c.Dial(ctx, provider, kubeconfig)
	if err != nil {
		return nil, Contact{}, err
	}
	contact, err := link.Probe(ctx, spec.Identity)
	if err != nil {
		link.Close()
		return nil, contact, err
	}
	return link, contact, nil
}
