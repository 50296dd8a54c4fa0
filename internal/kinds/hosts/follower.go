package hosts

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/clients/hostaccess"
	"go.opendefense.cloud/krop/internal/kinds/follow"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// probePeriod is how late an idle Host is found to be down. A call that fails or is slow causes a probe at once.
	probePeriod = 10 * time.Second
	// retryPeriod is how late a Host is found to be back.
	retryPeriod = 2 * time.Second
	// lostPeriod is that for a provider that krop has lost. Each look lists bindings.
	lostPeriod = 30 * time.Second
	// drainTime is how long calls may go on with credentials that were replaced. No call to a plane takes longer.
	drainTime = 15 * time.Second
	// checkTimeout bounds one look, if kcp or etcd hang.
	checkTimeout = 30 * time.Second
)

// follower keeps the connection to one Host.
type follower struct {
	*Controller
	key  v1alpha1.HostKey
	loop *follow.Loop
	// state is guarded by the controller's mutex. Only Run writes it.
	state state

	// Only Run uses the rest.
	secret secretWatch
	// kubeconfig is the last one that was read from the watched Secret.
	kubeconfig []byte
	// ending says that the provider's workspace was seen being deleted.
	ending bool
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

// Run implements follow.Follower.
func (f *follower) Run(ctx context.Context) {
	ctx = klog.NewContext(ctx, klog.FromContext(ctx).WithValues("cluster", f.key.Cluster, "host", f.key.Name))
	if isGone := f.loop.Repeat(ctx, f.check); isGone {
		f.publish(f.key, func() bool { return true })
	}
	f.replace(nil)
	f.count("")
}

// check brings connection and status up to date, and returns the time until the next check.
func (f *follower) check(running context.Context) (pause time.Duration, exists bool) {
	ctx, cancel := context.WithTimeout(running, checkTimeout)
	defer cancel()

	// Read the Host from etcd. If that fails, the connection stays as it is.
	stored, host, err := f.get(ctx, f.key)
	if err != nil {
		if f.state == (state{}) && !apierrors.IsNotFound(err) {
			f.set(nil, errUnread)
		}
		return retryPeriod, !apierrors.IsNotFound(err)
	}

	// Follow its Secret, and probe the cluster with it.
	if f.secret.follow(running, f.Connector.Planes, host, f.loop.Wake) {
		f.kubeconfig = nil
	}
	isLost, err := f.renewKubeconfig(ctx, host)
	var contact hostaccess.Contact
	if err == nil {
		contact, err = f.connect(ctx, stored, host)
	}
	if running.Err() != nil {
		return 0, true
	}

	// Without a connection, calls fail at once. Once the provider is lost too, nobody could repair that.
	problem := hostaccess.ProblemOf(err)
	status := statusOf(host, contact, problem, isLost)
	if problem != nil && isLost && (f.kubeconfig == nil || f.isOverdue(status)) {
		f.set(nil, fmt.Errorf("%w: %s", plane.ErrHostGone, problem.Message))
	} else if problem != nil {
		f.set(nil, problem)
	}
	f.report(ctx, host, status)

	switch {
	case isLost:
		f.deleteIfUnused(ctx, host, status)
		return lostPeriod, true
	case problem != nil && problem.Reason == v1alpha1.ReasonHostUnreachable:
		return retryPeriod, true
	default:
		return probePeriod, true
	}
}

// renewKubeconfig reads the Secret. The last kubeconfig stays if that fails, or if the Secret has gone with its workspace: the
// children of that provider have yet to be deleted. isLost says that the workspace is being deleted, or no longer uses krop.
func (f *follower) renewKubeconfig(ctx context.Context, host *v1alpha1.Host) (isLost bool, _ error) {
	kubeconfig, err := f.Connector.ReadKubeconfig(ctx, f.key.Cluster, host.Spec.KubeconfigSecretRef)
	if err == nil {
		f.kubeconfig = kubeconfig
		return false, nil
	}
	f.ending = f.ending || f.Providers.IsEnding(ctx, f.key.Cluster)
	isUnread := hostaccess.ProblemOf(err).Unread
	if isLost = f.ending || isUnread && f.Providers.HasLeft(ctx, f.key.Cluster); !isLost && !isUnread {
		f.kubeconfig = nil
	}
	if f.kubeconfig != nil {
		return isLost, nil
	}
	return isLost, err
}

// connect probes the cluster, over the present connection if nothing has changed, and otherwise over a new one that replaces it.
func (f *follower) connect(ctx context.Context, stored *unstructured.Unstructured, host *v1alpha1.Host) (hostaccess.Contact, error) {
	if s := f.session; s != nil && bytes.Equal(s.kubeconfig, f.kubeconfig) && equality.Semantic.DeepEqual(s.spec, host.Spec) {
		return s.link.Probe(ctx, host.Spec.Identity)
	}
	link, err := f.Connector.Dial(ctx, f.key.Cluster, f.kubeconfig)
	if err != nil {
		return hostaccess.Contact{}, err
	}
	contact, err := link.Probe(ctx, host.Spec.Identity)
	if err == nil && host.Spec.Identity == "" {
		err = f.pin(ctx, stored, host, contact.Identity)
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
func (f *follower) pin(ctx context.Context, stored *unstructured.Unstructured, host *v1alpha1.Host, identity string) error {
	pinned := stored.DeepCopy()
	err := unstructured.SetNestedField(pinned.Object, identity, "spec", "identity")
	if err == nil {
		pinned, err = f.records.Update(ctx, pinned)
	}
	if err != nil {
		f.loop.Wake() // another replica may have been first
		return &hostaccess.Problem{Reason: v1alpha1.ReasonIdentityUnknown, Message: "the cluster's identity is not stored yet"}
	}
	host.Spec.Identity, host.Generation = identity, pinned.GetGeneration()
	return nil
}

// use makes the link the Host's connection.
func (f *follower) use(link *hostaccess.Link, spec v1alpha1.HostSpec) error {
	user := rest.CopyConfig(link.Config)
	user.Wrap(reportingTrouble(f.loop.Wake))
	connection, err := f.Connector.Planes.ConnectHost(user, spec)
	if err == nil {
		f.set(&session{HostConnection: connection, link: link, kubeconfig: f.kubeconfig, spec: spec}, nil)
	}
	return err
}

// set publishes a new session, or why there is none.
func (f *follower) set(next *session, problem error) {
	now := state{problem: problem}
	if next != nil {
		now.connection = next.HostConnection
	}
	f.publish(f.key, func() bool {
		changed := now.connection != f.state.connection || fmt.Sprint(now.problem) != fmt.Sprint(f.state.problem)
		f.state = now
		return changed
	})
	f.replace(next)
}

// replace ends the present session. If the Host has no other, calls that are under way end at once.
func (f *follower) replace(next *session) {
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
