package check

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

var operationKinds = v1alpha1.GroupVersion.WithResource("operations").GroupResource()

type operation struct {
	v1alpha1.Operation
	at location
}

// closedNamespace is one on the shared host that providers use, although it is not open to them.
type closedNamespace struct {
	Name      string   `json:"name"`
	Providers []string `json:"providers"`
	// Users are the blueprints and Operations.
	Users []string `json:"users"`
	// Command opens it to all of the providers.
	Command string `json:"command"`
}

func (c closedNamespace) String() string {
	return fmt.Sprintf("warning: the namespace %q of the shared host is closed to %s. Only instances and Operations of earlier releases keep it. "+
		"It is used by %s. To open it, run on the host: %s", c.Name, strings.Join(c.Providers, ", "), strings.Join(c.Users, ", "), c.Command)
}

// namespaceUsers has the blueprints and Operations of each provider, by the namespace that they use on the shared host.
type namespaceUsers map[string]map[logicalcluster.Name]sets.Set[string]

func (u namespaceUsers) add(namespace string, provider logicalcluster.Name, user string) {
	if !sharedhost.IsShared(namespace) || strings.Contains(namespace, "${") {
		return
	}
	if u[namespace] == nil {
		u[namespace] = map[logicalcluster.Name]sets.Set[string]{}
	}
	u[namespace][provider] = u[namespace][provider].Union(sets.New(user))
}

// sharedNamespaces goes by the revisions too, since an instance does not store where it reads.
func (l *look) sharedNamespaces() namespaceUsers {
	users := namespaceUsers{}
	for _, b := range l.blueprints {
		user := "blueprint " + b.Name
		instances := slices.DeleteFunc(slices.Clone(l.instances), func(i *instance) bool { return i.export != b.export })
		for used := range revisionsOnSharedHost(b, instances) {
			for _, r := range (hostResources{&used.Spec}).all() {
				users.add(r.namespace, b.at.cluster, user)
			}
		}
		for _, i := range instances {
			for _, namespace := range sharedhost.NamespacesOfChildren(i.Status.Composition) {
				users.add(namespace, b.at.cluster, user)
			}
		}
	}
	for _, op := range l.operations {
		for _, namespace := range op.Spec.SharedHostNamespaces() {
			users.add(namespace, op.at.cluster, "Operation "+op.Name)
		}
	}
	return users
}

func (l *look) findClosedNamespaces(ctx context.Context) error {
	gate, users := sharedhost.NewGate(l.config.Planes), l.sharedNamespaces()
	for _, namespace := range slices.Sorted(maps.Keys(users)) {
		found := closedNamespace{Name: namespace}
		var first *sharedhost.ClosedError
		for _, provider := range slices.Sorted(maps.Keys(users[namespace])) {
			closed := l.closedTo(ctx, gate, provider, namespace)
			if closed == nil {
				continue
			}
			if first == nil {
				first = closed
			}
			found.Providers = append(found.Providers, closed.Provider)
			found.Users = append(found.Users, sets.List(users[namespace][provider])...)
		}
		if first != nil {
			found.Command = first.Command(found.Providers[1:]...)
			l.report.ClosedNamespaces = append(l.report.ClosedNamespaces, found)
		}
	}
	return ctx.Err()
}

var errNoNamespaceRight = errors.New("krop may not get namespaces there, so all count as closed: apply this version's `krop manifests host`, or upgrade the chart")

// closedTo is nil for a namespace that is open, or does not exist.
func (l *look) closedTo(ctx context.Context, gate *sharedhost.Gate, provider logicalcluster.Name, namespace string) *sharedhost.ClosedError {
	err := gate.Check(ctx, provider, namespace)
	closed, isClosed := errors.AsType[*sharedhost.ClosedError](err)
	switch {
	case err == nil, isClosed, plane.IsGone(err), errors.Is(err, plane.ErrNoHost):
		return closed
	case sharedhost.IsRefusal(err): // as before an upgrade, when no namespace is open
		l.notChecked("which namespaces of the shared host are open", errNoNamespaceRight)
		name, _ := gate.NameOf(ctx, provider) // or else its id
		return &sharedhost.ClosedError{Namespace: namespace, Provider: name}
	default:
		l.notChecked("which namespaces of the shared host are open", err)
		return nil
	}
}
