package plane

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	// ErrNoSuchHost is wrapped by a HostError if the provider has no Host of that name. That proves nothing about the cluster.
	ErrNoSuchHost = errors.New("it does not exist")
	// ErrHostGone is wrapped by a HostError if nobody expects the cluster to answer again, so that a deletion need not wait for it.
	ErrHostGone = errors.New("it was given up")
)

// HostError says that a provider's Host can't be used now. It is also ErrNotReachable. Its text is for the provider.
type HostError struct {
	Host  v1alpha1.HostKey
	Cause error
}

// Error names the Host and the cause.
func (e *HostError) Error() string {
	return fmt.Sprintf("the Host %q can't be used: %v", e.Host.Name, e.Cause)
}

// Is looks at the cause. There is no Unwrap, so that no Status in it passes for an answer about a child.
func (e *HostError) Is(target error) bool {
	return target == ErrNotReachable || errors.Is(e.Cause, target)
}

// Hosts has the connections to the clusters of providers. Implementations are safe for concurrent use.
type Hosts interface {
	// Connection returns the present connection. It fails with *HostError at once if the Host is known to be unusable.
	Connection(ctx context.Context, host v1alpha1.HostKey) (*HostConnection, error)
	// Await waits until there is a connection. It returns nil if ctx ends first.
	Await(ctx context.Context, host v1alpha1.HostKey) *HostConnection
}

// WithHosts returns the same planes, which also reach the Hosts of providers.
func (s *Set) WithHosts(hosts Hosts) *Set {
	with := *s
	with.hosts = hosts
	return &with
}

// On returns a view of the planes in which the target host is this one. A Host that is missing never stands for the administrator's.
func (s *Set) On(host v1alpha1.HostKey) *Set {
	if host == s.on {
		return s
	}
	view := *s
	view.on = host
	return &view
}

// OnHost implements Planes.
func (s *Set) OnHost(host v1alpha1.HostKey) Planes { return s.onNamed(host) }

// SourcesOn implements Sources.
func (s *Set) SourcesOn(host v1alpha1.HostKey) Sources { return s.onNamed(host) }

// RightsOn implements Rights.
func (s *Set) RightsOn(host v1alpha1.HostKey) Rights { return s.On(host) }

func (s *Set) onNamed(host v1alpha1.HostKey) *Set {
	if host.Name == "" {
		return s
	}
	return s.On(host)
}

// hostConnection is that to the host of the view.
func (s *Set) hostConnection(ctx context.Context) (*HostConnection, error) {
	switch {
	case s.on.Name == "" && s.host == nil:
		return nil, ErrNoHost
	case s.on.Name == "":
		return s.host, nil
	case s.hosts == nil:
		return nil, &HostError{Host: s.on, Cause: ErrNoSuchHost}
	default:
		return s.hosts.Connection(ctx, s.on)
	}
}

// HostNamespaces are those to which krop is confined on the host; none if it uses all.
func (s *Set) HostNamespaces(ctx context.Context) ([]string, error) {
	connection, err := s.hostConnection(ctx)
	if err != nil {
		return nil, err
	}
	return connection.namespaces, nil
}

// eachConnection calls use with one connection to the host after the other, until ctx ends. Each call ends with its connection.
func (s *Set) eachConnection(ctx context.Context, use func(context.Context, *HostConnection) error) error {
	if s.on.Name == "" || s.hosts == nil {
		connection, err := s.hostConnection(ctx)
		if err != nil {
			return err
		}
		return use(ctx, connection)
	}
	for connection := s.hosts.Await(ctx, s.on); connection != nil; connection = s.hosts.Await(ctx, s.on) {
		connected, cancel := context.WithCancel(ctx)
		stop := context.AfterFunc(connection.open, cancel)
		err := use(connected, connection)
		stop()
		if cancel(); err != nil || ctx.Err() != nil {
			return err
		}
	}
	return nil
}

// hostConfig is krop's user on the host.
func (s *Set) hostConfig(ctx context.Context) (*rest.Config, error) {
	connection, err := s.hostConnection(ctx)
	if err != nil {
		return nil, err
	}
	return connection.config, nil
}
