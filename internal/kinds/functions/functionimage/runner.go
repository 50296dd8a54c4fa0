// Package functionimage runs the image of a Function on a host: as a Deployment behind a Service and a NetworkPolicy, with a Secret that has
// the Function's own certificate authority, and a copy of its pull Secret. All state is in these objects, so any replica of krop can continue.
package functionimage

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// Runner implements functions.Images. Safe for concurrent use.
type Runner struct {
	Planes plane.Planes
	// Namespace is that of all functions on the administrator's host. If it is empty, none runs there.
	Namespace string
	// Allowed has the addresses of load balancers that may be called.
	Allowed dialer.AllowList
	// Policy is that of the administrator's host. Hosts has those of the others.
	Policy functionspec.Policy
	Hosts  Hosts

	// causes has the last workload.Cause by the name of a site, so that a status does not change with each try of a kubelet.
	causes sync.Map
}

var errOff = problemf(v1alpha1.ReasonDeployFailed, "krop's administrator runs no images (--function-namespace): name a Host in spec.host, or run the function yourself")

func problemf(reason, format string, args ...any) *functionclient.Problem {
	return &functionclient.Problem{Reason: reason, Message: engine.Truncated(fmt.Sprintf(format, args...))}
}

// siteOf doesn't connect yet.
func (r *Runner) siteOf(ctx context.Context, f *v1alpha1.Function) (*site, error) {
	namespace, provider := v1alpha1.FunctionsNamespace, v1alpha1.ExportKey{Cluster: logicalcluster.From(f)}
	if f.Spec.Host == "" {
		if namespace = r.Namespace; namespace == "" {
			return nil, errOff
		}
	}
	host, err := r.Planes.OnHost(provider.Host(f.Spec.Host)).For(ctx, v1alpha1.TargetHost, provider, provider.Cluster)
	return &site{host: host, function: f, namespace: namespace, name: nameOf(f)}, err
}

// Ensure creates and repairs the objects, and renews the certificates. It fails while no pod is ready, or a renewal is stuck.
func (r *Runner) Ensure(ctx context.Context, f *v1alpha1.Function) error {
	return explain(r.ensure(ctx, f))
}

func (r *Runner) ensure(ctx context.Context, f *v1alpha1.Function) error {
	s, err := r.siteOf(ctx, f)
	if err != nil {
		return err
	}
	if s.granted, err = r.grant(ctx, f); err != nil {
		return err
	}
	keys, err := s.ensureSecret(ctx, time.Now())
	if err != nil {
		return err
	}
	// The policy comes before the pods.
	if _, err := s.ensure(ctx, networkPolicies, s.networkPolicy()); err != nil {
		return err
	}
	if _, err := s.ensure(ctx, services, s.service()); err != nil {
		return err
	}
	login, unusable := r.loginOf(ctx, f) // the last copy stays, and the pods still get renewed certificates
	if err := s.ensurePullSecret(ctx, login); err != nil {
		return err
	}
	deployment, err := s.ensureDeployment(ctx, keys)
	switch {
	case err != nil:
		return err
	case unusable != nil:
		return unusable
	case len(s.granted.denied) > 0:
		return problemf(v1alpha1.ReasonRuntimeNotAllowed, "it runs with less than it asks for: %v", s.granted.denied.ToAggregate())
	default:
		return r.checkHealth(ctx, s, deployment)
	}
}

func (s *site) ensureDeployment(ctx context.Context, keys keySet) (*unstructured.Unstructured, error) {
	live, err := s.read(ctx, deployments)
	before, err := as[appsv1.Deployment](live, err)
	if err != nil {
		return nil, err
	}
	if err := s.dropPullSecret(ctx, before); err != nil {
		return nil, err
	}
	return s.write(ctx, deployments, s.deployment(keys), live)
}

// Endpoint reads the address and the client's certificate. That fits the pods before and after a renewal.
func (r *Runner) Endpoint(ctx context.Context, f *v1alpha1.Function) (functionclient.Endpoint, error) {
	endpoint, err := r.endpoint(ctx, f)
	return endpoint, explain(err)
}

func (r *Runner) endpoint(ctx context.Context, f *v1alpha1.Function) (endpoint functionclient.Endpoint, _ error) {
	s, err := r.siteOf(ctx, f)
	if err != nil {
		return endpoint, err
	}
	secret, err := as[corev1.Secret](s.read(ctx, secrets))
	if err != nil {
		return endpoint, err
	}
	service, err := as[corev1.Service](s.read(ctx, services))
	if err != nil {
		return endpoint, err
	}
	keys := keySet(secret.Data)
	if service.Name == "" || !keys.isOf(f.UID) {
		return endpoint, problemf(v1alpha1.ReasonPodsNotReady, "it is not deployed yet")
	}
	if _, err := tls.X509KeyPair(keys[clientCertificate], keys[clientKey]); err != nil { // a connection that exists stays until Ensure has issued one
		return endpoint, problemf(v1alpha1.ReasonPodsNotReady, "its Secret has no client certificate yet")
	}
	endpoint = functionclient.Endpoint{ServerName: serverName, CA: keys[caCertificate], Certificate: keys[clientCertificate], Key: keys[clientKey]}
	address := service.Spec.ClusterIP // which only the administrator's host chooses
	if ingress := service.Status.LoadBalancer.Ingress; len(ingress) > 0 {
		address, endpoint.Dial = cmp.Or(ingress[0].IP, ingress[0].Hostname), r.Allowed.For(logicalcluster.From(f)).DialContext
	} else if f.Spec.Host != "" {
		return endpoint, problemf(v1alpha1.ReasonPodsNotReady, "the Service %s has no load balancer yet", s)
	}
	endpoint.Address = net.JoinHostPort(address, strconv.Itoa(port))
	return endpoint, nil
}

// Remove deletes the objects of a Function that somebody has deleted. It fails until they are gone.
func (r *Runner) Remove(ctx context.Context, f *v1alpha1.Function) error {
	r.causes.Delete(nameOf(f))
	if err := r.remove(ctx, f); !errors.Is(err, plane.ErrHostGone) {
		return explain(err)
	}
	return nil
}

// mostPods is far more than anybody scales a function to.
const mostPods = 500

func (r *Runner) remove(ctx context.Context, f *v1alpha1.Function) error {
	s, err := r.siteOf(ctx, f)
	if err != nil {
		return err
	}
	if err := errors.Join(s.remove(ctx, deployments), s.remove(ctx, services)); err != nil {
		return err
	}
	// The policy holds until the last pod has ended.
	if left, err := s.host.List(ctx, pods, s.namespace, plane.ListOptions{Labels: labels.SelectorFromSet(s.selector()), Limit: mostPods}); err != nil {
		return err
	} else if len(left) > 0 {
		return problemf(v1alpha1.ReasonPodsNotReady, "its pods are ending")
	}
	return errors.Join(s.remove(ctx, networkPolicies), s.remove(ctx, secrets), s.remove(ctx, pullSecrets))
}

// explain quotes a host's answers, and nothing about krop's network.
func explain(err error) error {
	if problem, is := errors.AsType[*functionclient.Problem](err); is {
		return problem
	}
	if ofHost, is := errors.AsType[*plane.HostError](err); is {
		return problemf(v1alpha1.ReasonHostNotReady, "%v", ofHost)
	}
	switch {
	case err == nil:
		return nil
	case isAnswer(err):
		return problemf(v1alpha1.ReasonDeployFailed, "the host answers: %v", err)
	default:
		return &functionclient.Problem{Reason: v1alpha1.ReasonHostNotReady, Message: "the host can't be reached", Cause: err}
	}
}
