package hosts

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/hosts/hostaccess"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// probePeriod is how late an idle Host is found to be down. A call that fails or is slow causes a probe at once.
	probePeriod = 10 * time.Second
	// retryPeriod is how late a Host is found to be back.
	retryPeriod = 2 * time.Second
	// lostPeriod is that for a provider that krop has lost.
	lostPeriod = 30 * time.Second
	// drainTime is how long calls may go on with credentials that were replaced. No call to a plane takes longer.
	drainTime = 15 * time.Second
	// passTimeout bounds a pass, if kcp or etcd hang.
	passTimeout = 30 * time.Second
)

// reconciler keeps the connection to one Host.
type reconciler struct {
	*Controller
	loop  *kinds.Loop
	state atomic.Pointer[state]

	// Only the loop uses the rest.
	secret secretWatch
	// kubeconfig is the last one that was read from the watched Secret.
	kubeconfig []byte
	// isGone says that the last pass has found no Host.
	isGone bool
	// session is nil unless the state has a connection.
	session *session
	reason  string // that the metric counts the Host with
}

// session is a connection with what it was made from.
type session struct {
	*plane.HostConnection
	link       *hostaccess.Link
	kubeconfig []byte
	spec       v1alpha1.HostSpec
}

func (c *Controller) newReconciler(loop *kinds.Loop) *reconciler {
	f := &reconciler{Controller: c, loop: loop}
	f.state.Store(&state{})
	return f
}

// Reconcile brings connection and status up to date.
func (f *reconciler) Reconcile(ctx context.Context) (time.Duration, error) {
	// Read the Host from etcd. If that fails, the connection stays as it is.
	host, err := f.objects.Get(ctx, f.loop.Key)
	if f.isGone = errors.Is(err, kinds.ErrGone); err != nil {
		if *f.state.Load() == (state{}) && !f.isGone {
			f.set(nil, errUnread)
		}
		return retryPeriod, err
	}

	// Follow its Secret, and probe the cluster with it.
	running := f.loop.Context()
	if f.secret.follow(running, f.Connector.Planes, host, f.loop.Wake) {
		f.kubeconfig = nil
	}
	provider, err := f.renewKubeconfig(ctx, host)
	var contact hostaccess.Contact
	if err == nil {
		contact, err = f.connect(ctx, host)
	}
	if running.Err() != nil {
		return 0, running.Err()
	}

	// Without a connection, calls fail at once. Once the provider is lost too, nobody could repair that.
	problem := hostaccess.ProblemOf(err)
	if problem != nil && provider.LostAt != nil && (f.kubeconfig == nil || provider.Overdue) {
		f.set(nil, fmt.Errorf("%w: %s", plane.ErrHostGone, problem.Message))
	} else if problem != nil {
		f.set(nil, problem)
	}
	setStatus(host, contact, problem, provider)

	switch err := f.report(ctx, host); {
	case provider.LostAt != nil:
		return kinds.Jittered(lostPeriod), cmp.Or(err, f.deleteIfUnused(ctx, host, provider))
	case problem != nil && problem.Reason == v1alpha1.ReasonHostUnreachable:
		return kinds.Jittered(retryPeriod), err
	default:
		return kinds.Jittered(probePeriod), err
	}
}

// Close implements kinds.Reconciler.
func (f *reconciler) Close() {
	if f.isGone {
		f.publish(f.loop.Key)
	}
	f.replace(nil)
	f.count("")
}

// renewKubeconfig reads the Secret. The last kubeconfig stays if that fails, or if the Secret has gone with its workspace: the
// children of that provider have yet to be deleted.
func (f *reconciler) renewKubeconfig(ctx context.Context, host *v1alpha1.Host) (kinds.Provider, error) {
	kubeconfig, err := f.Connector.ReadKubeconfig(ctx, f.loop.Key.Cluster, host.Spec.KubeconfigSecretRef)
	if err == nil {
		f.kubeconfig = kubeconfig
		return kinds.Provider{}, nil
	}
	isWithdrawn, maxAge := f.kubeconfig != nil && !hostaccess.ProblemOf(err).Unread, probePeriod
	if isWithdrawn { // an earlier answer would not know of a deletion that has just begun
		maxAge = 0
	}
	provider := f.loop.RecentProvider(ctx, host.Status.ProviderLostAt, maxAge)
	if isWithdrawn && provider.LostAt == nil {
		f.kubeconfig = nil
	}
	if f.kubeconfig != nil {
		return provider, nil
	}
	return provider, err
}

// connect probes the cluster, over the present connection if nothing has changed, and otherwise over a new one that replaces it.
func (f *reconciler) connect(ctx context.Context, host *v1alpha1.Host) (hostaccess.Contact, error) {
	if s := f.session; s != nil && bytes.Equal(s.kubeconfig, f.kubeconfig) && connectsAlike(s.spec, host.Spec) {
		return s.link.Probe(ctx, host.Spec.Identity)
	}
	link, err := f.Connector.Dial(ctx, f.loop.Key.Cluster, f.kubeconfig)
	if err != nil {
		return hostaccess.Contact{}, err
	}
	contact, err := link.Probe(ctx, host.Spec.Identity)
	if err == nil && host.Spec.Identity == "" {
		err = f.pin(ctx, host, contact.Identity)
	}
	if err == nil {
		err = f.use(link, host.Spec)
	}
	if err != nil {
		link.Close()
	}
	return contact, err
}

// pin stores the identity of the first cluster that answers, before anything is written there.
func (f *reconciler) pin(ctx context.Context, host *v1alpha1.Host, identity string) error {
	pinned, err := f.objects.Records.Get(ctx, f.loop.Key.Record())
	if err == nil {
		pinned.SetResourceVersion(host.ResourceVersion) // of the Host that was probed
		err = unstructured.SetNestedField(pinned.Object, identity, "spec", "identity")
	}
	if err == nil {
		pinned, err = f.objects.Records.Update(ctx, pinned)
	}
	if err != nil {
		f.loop.Wake() // another replica may have been first
		return &hostaccess.Problem{Reason: v1alpha1.ReasonIdentityUnknown, Message: "the cluster's identity is not stored yet"}
	}
	host.Spec.Identity, host.Generation, host.ResourceVersion = identity, pinned.GetGeneration(), pinned.GetResourceVersion()
	return nil
}

// use makes the link the Host's connection.
func (f *reconciler) use(link *hostaccess.Link, spec v1alpha1.HostSpec) error {
	user := rest.CopyConfig(link.Config)
	user.Wrap(reportingTrouble(f.loop.Wake))
	connection, err := f.Connector.Planes.ConnectHost(user, spec)
	if err == nil {
		f.set(&session{HostConnection: connection, link: link, kubeconfig: f.kubeconfig, spec: spec}, nil)
	}
	return err
}

// set publishes a new session, or why there is none.
func (f *reconciler) set(next *session, problem error) {
	now := state{problem: problem}
	if next != nil {
		now.connection = next.HostConnection
	}
	if last := f.state.Swap(&now); now.connection != last.connection || fmt.Sprint(now.problem) != fmt.Sprint(last.problem) {
		f.publish(f.loop.Key)
	}
	f.replace(next)
}

// replace ends the present session. If the Host has no other, calls that are under way end at once.
func (f *reconciler) replace(next *session) {
	last := f.session
	if f.session = next; last == nil {
		return
	}
	if last.Close(); next == nil {
		last.link.Close()
	} else {
		time.AfterFunc(drainTime, last.link.Close)
	}
}
