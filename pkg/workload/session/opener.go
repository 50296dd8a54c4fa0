package session

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
)

const (
	// maxSessions bounds memory and connections. A session has two connections, and buffers one message for each.
	maxSessions = 512
	// maxSessionsPerConsumer holds a team's shells, and the pools of a few database clients.
	maxSessionsPerConsumer = 32
	// openTimeout bounds the calls to the host that come before a session.
	openTimeout = 20 * time.Second
)

// Request asks for a session.
type Request struct {
	wire.AccessOptions
	Key v1alpha1.InstanceKey
	UID types.UID
	// Subresource is wire.ExecSubresource or wire.PortForwardSubresource.
	Subresource string
	// User is empty if kcp does not say who asks.
	User string
}

func (r Request) isExec() bool { return r.Subresource == wire.ExecSubresource }

func (r Request) query() exposed.Query {
	query := exposed.Query{Key: r.Key, UID: r.UID, Exposure: v1alpha1.ExposePortForward, Resource: r.Resource, Port: r.Port}
	if r.isExec() {
		query.Exposure = v1alpha1.ExposeExec
	}
	return query
}

// Opener opens sessions. The caller has authorized the user. All errors are for the consumer. Safe for concurrent use.
type Opener struct {
	finder  exposed.Finder
	streams plane.PodStreams
	events  exposed.Recorder
	slots   *budget.FairSemaphore
}

// NewOpener returns an opener for the Pods that the finder finds.
func NewOpener(finder exposed.Finder, streams plane.PodStreams, events exposed.Recorder) *Opener {
	return &Opener{finder: finder, streams: streams, events: events, slots: budget.NewFairSemaphore(maxSessions, maxSessionsPerConsumer, 0)}
}

// Find returns the name of the Pod that Open would reach now. It starts nothing.
func (o *Opener) Find(ctx context.Context, request Request) (pod string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	s, err := o.prepare(ctx, request)
	if err != nil {
		return "", err
	}
	s.release()
	return s.pod.Name, nil
}

// Open starts the command, or connects to the port, and records an event.
func (o *Opener) Open(ctx context.Context, request Request) (Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	s, err := o.prepare(ctx, request)
	if err != nil {
		return nil, err
	}
	if err := s.dial(ctx, o.streams); err != nil {
		s.release()
		return nil, err
	}
	deed := exposed.Deed{User: request.User, Child: s.pod.Child, Reason: v1alpha1.ReasonSessionOpened}
	if request.isExec() {
		deed.Text = fmt.Sprintf("has run a command in container %s of Pod %s", s.container, s.pod.Name)
		s.found.Record(ctx, o.events, deed)
		return command{s}, nil
	}
	deed.Text = fmt.Sprintf("has connected to port %d of Pod %s", request.Port, s.pod.Name)
	s.found.Record(ctx, o.events, deed)
	return port{s}, nil
}

// podSession is what both kinds of sessions have.
type podSession struct {
	request   Request
	finder    exposed.Finder
	found     *exposed.Found
	pod       exposed.Pod
	container string // empty for a port
	host      *channel.Conn
	release   func()
}

// prepare takes a slot, and chooses the Pod.
func (o *Opener) prepare(ctx context.Context, request Request) (*podSession, error) {
	release, err := o.slots.Acquire(ctx, request.Key.Cluster.String())
	if err != nil {
		return nil, apierrors.NewTooManyRequests(fmt.Sprintf("too many sessions are open: a workspace can have up to %d", maxSessionsPerConsumer), 0)
	}
	s := &podSession{request: request, finder: o.finder, release: release}
	if err := s.choose(ctx); err != nil {
		release()
		return nil, err
	}
	return s, nil
}

func (s *podSession) dial(ctx context.Context, streams plane.PodStreams) (err error) {
	query, protocol := url.Values{"ports": {strconv.Itoa(int(s.request.Port))}}, channel.PortProtocol
	if s.request.isExec() {
		query, protocol = s.execQuery(), channel.Protocol
	}
	subresource := s.request.Subresource
	s.host, err = s.pod.Dial(ctx, streams, subresource, query, protocol)
	if errors.Is(err, exposed.ErrNoStreams) {
		// Hosts authorize a WebSocket as get, and newer ones also as create.
		return apierrors.NewServiceUnavailable(fmt.Sprintf("krop needs the rights get and create on pods/%s on the host: "+
			"ask the provider to have the output of krop manifests %s applied there", subresource, subresource))
	}
	if err != nil {
		return s.found.HostError(err)
	}
	return nil
}

func (s *podSession) execQuery() url.Values {
	return url.Values{
		"container": {s.container}, "command": s.request.Command, "stdin": {strconv.FormatBool(s.request.Stdin)}, "stdout": {"true"},
		"tty": {strconv.FormatBool(s.request.TTY)}, "stderr": {strconv.FormatBool(!s.request.TTY)}, // a terminal has only one output
	}
}

// Check implements Stream.
func (s *podSession) Check(ctx context.Context) error {
	return s.finder.Confirm(ctx, s.found.Query, s.pod.Child)
}

// Close implements Stream.
func (s *podSession) Close() {
	s.host.Abort()
	s.release()
}
