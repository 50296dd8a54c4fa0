package hostaccess

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// probeTimeout is how long a cluster may take to say who it is, before it counts as down.
const probeTimeout = 5 * time.Second

// word matches a version or a UID. Apart from a userName, nothing else that a tenant's server says is stored.
var word = regexp.MustCompile(`^[-+._a-zA-Z0-9]{1,128}$`)

// userName matches the names of ServiceAccounts, and the usual ones from certificates, OIDC and clouds.
var userName = regexp.MustCompile(`^[-+=,.:@/#|\w]{1,256}$`)

// Contact is what a cluster has said of itself.
type Contact struct {
	Identity, Version string
}

// Probe asks the cluster for its version and identity. If an identity is expected, any other is an error. The error is a *Problem.
func (l *Link) Probe(ctx context.Context, expected string) (contact Contact, err error) {
	logger := klog.FromContext(ctx).V(2) // probes repeat, and the condition says what they find
	ctx, cancel := context.WithTimeout(klog.NewContext(ctx, logger), probeTimeout)
	defer cancel()
	if contact.Version, err = l.version(ctx); err == nil {
		contact.Identity, err = plane.IdentifyHost(ctx, l.client, expected)
	}
	switch {
	case err != nil:
		logger.Info("a host has failed its probe", "err", err)
		return Contact{}, l.explain(err)
	case !word.MatchString(contact.Identity):
		return Contact{Version: contact.Version}, &Problem{
			Reason:  v1alpha1.ReasonIdentityUnknown,
			Message: "the kubeconfig's user may not get the namespace kube-system, which identifies the cluster: apply the output of `krop manifests host" + advice.UserFlag(l.refusedUser(ctx)) + "` there",
		}
	case expected != "" && contact.Identity != expected:
		return contact, &Problem{Reason: v1alpha1.ReasonIdentityChanged, Message: fmt.Sprintf(
			"the kubeconfig leads to the cluster %s instead of %s: correct it, or set spec.identity to %[1]s to accept this one. krop then creates any missing children, empty",
			contact.Identity, expected)}
	default:
		return contact, nil
	}
}

// refusedUser is the user who may not read the cluster's identity, as the cluster names it.
func (l *Link) refusedUser(ctx context.Context) string {
	refusal := l.client.Get().AbsPath("/api/v1/namespaces/kube-system").MaxRetries(0).Do(ctx).Error()
	if user := advice.RefusedUser(refusal); userName.MatchString(user) {
		return user
	}
	return advice.UnknownUser
}

// version is empty if the cluster doesn't say it.
func (l *Link) version(ctx context.Context) (string, error) {
	raw, err := l.client.Get().AbsPath("/version").MaxRetries(0).DoRaw(ctx)
	if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) {
		return "", err
	}
	var said version.Info
	if json.Unmarshal(raw, &said) != nil || !word.MatchString(said.GitVersion) {
		return "", nil
	}
	return said.GitVersion, nil
}

// explain leaves out what an error says of krop's network.
func (l *Link) explain(err error) *Problem {
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	ofProxy, isOfProxy := errors.AsType[*dialer.ProxyError](err)
	switch {
	case isOfProxy:
		return &Problem{Reason: v1alpha1.ReasonHostUnreachable, Message: "cluster.proxy-url: " + ofProxy.Error()}
	case errors.Is(err, dialer.ErrNotAllowed):
		return rejected(l.addressField + ": " + dialer.ErrNotAllowed.Error())
	case isUntrusted:
		return rejected("cluster.certificate-authority-data: the server's certificate is not from this authority, has expired, or is for another name than server or tls-server-name")
	case apierrors.IsUnauthorized(err):
		return rejected("user: the cluster rejects the credentials")
	case plane.TimedOut(err):
		return &Problem{Reason: v1alpha1.ReasonHostUnreachable, Message: fmt.Sprintf("the cluster does not answer within %s", probeTimeout)}
	default:
		return ProblemOf(err)
	}
}
