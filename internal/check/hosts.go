package check

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/kinds/hosts/hostaccess"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

var hostKinds = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "hosts"}

// UnusedNamespace is an isolated namespace without children. krop never deletes one, since it may hold retained data.
type UnusedNamespace struct {
	// Plane is the host, as a Difference names it.
	Plane string `json:"plane"`
	Name  string `json:"name"`
}

// hostLinks are the connections of one check to the Hosts of providers. It implements plane.Hosts, and doesn't change once they are open.
type hostLinks struct {
	stored []*v1alpha1.Host

	mutex       sync.Mutex
	links       []*hostaccess.Link
	connections map[v1alpha1.HostKey]*plane.HostConnection
	problems    map[v1alpha1.HostKey]error
}

func (h *hostLinks) add(value []byte) error {
	host := &v1alpha1.Host{}
	err := json.Unmarshal(value, host)
	if err == nil {
		h.stored = append(h.stored, host)
	}
	return err
}

// Connection implements plane.Hosts.
func (h *hostLinks) Connection(_ context.Context, key v1alpha1.HostKey) (*plane.HostConnection, error) {
	if connection := h.connections[key]; connection != nil {
		return connection, nil
	}
	return nil, &plane.HostError{Host: key, Cause: cmp.Or(h.problems[key], plane.ErrNoSuchHost)}
}

// Await implements plane.Hosts. A check watches nothing.
func (*hostLinks) Await(context.Context, v1alpha1.HostKey) *plane.HostConnection { return nil }

func (h *hostLinks) close() {
	for _, link := range h.links {
		link.Close()
	}
}

// connectHosts connects to all stored Hosts, as the server does.
func (l *look) connectHosts(ctx context.Context) error {
	connector := &hostaccess.Connector{Planes: l.config.Planes}
	if l.config.Allowed != nil {
		connector.Allowed = *l.config.Allowed
	}
	l.hosts.connections, l.hosts.problems = map[v1alpha1.HostKey]*plane.HostConnection{}, map[v1alpha1.HostKey]error{}
	err := each(ctx, l.hosts.stored, func(ctx context.Context, host *v1alpha1.Host) {
		if err := l.hosts.open(ctx, connector, host); err != nil {
			l.reportHost(hostaccess.KeyOf(host), hostaccess.ProblemOf(err))
		}
	})
	l.config.Planes = l.config.Planes.WithHosts(&l.hosts)
	return err
}

func (h *hostLinks) open(ctx context.Context, connector *hostaccess.Connector, host *v1alpha1.Host) error {
	key, spec := hostaccess.KeyOf(host), host.Spec
	link, contact, err := connector.Open(ctx, key.Cluster, spec)
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if err == nil {
		h.links, spec.Identity = append(h.links, link), contact.Identity
		h.connections[key], err = connector.Planes.ConnectHost(link.Config, spec)
	}
	h.problems[key] = err
	return err
}

func (l *look) reportHost(key v1alpha1.HostKey, problem *hostaccess.Problem) {
	at := l.planeOf(location{host: key})
	if problem.Reason != v1alpha1.ReasonIdentityChanged {
		l.notChecked(at, problem)
		return
	}
	l.record(Difference{
		Problem: WrongHost, Plane: at, Object: "identity", Message: problem.Message,
		Action: "its provider has to do what the message says; krop changes nothing on this cluster until then",
	})
}

// hostPlanes are the administrator's host, and all Hosts that answer.
func (l *look) hostPlanes() []listedPlane {
	planes := []listedPlane{{target: v1alpha1.TargetHost}}
	for key, connection := range l.hosts.connections {
		if connection != nil {
			planes = append(planes, listedPlane{target: v1alpha1.TargetHost, host: key})
		}
	}
	return planes
}

// findUnusedNamespaces lists the isolated namespaces that have no children.
func (l *look) findUnusedNamespaces(ctx context.Context) error {
	namespaces := corev1.SchemeGroupVersion.WithResource("namespaces")
	err := each(ctx, l.hostPlanes(), func(ctx context.Context, from listedPlane) {
		configs, _ := l.configsOf(ctx, from) // readSource has reported the error
		for _, config := range configs {
			found, err := list(ctx, config, namespaces, "", v1alpha1.LabelIsolatedProvider)
			if err != nil && !apierrors.IsForbidden(err) {
				l.notChecked("the isolated namespaces of "+from.String(), err)
			}
			l.addUnused(from, found)
		}
	})
	slices.SortFunc(l.report.UnusedNamespaces, func(a, b UnusedNamespace) int {
		return cmp.Or(cmp.Compare(a.Plane, b.Plane), cmp.Compare(a.Name, b.Name))
	})
	return err
}

// addUnused invites the reader to delete namespaces. So it leaves out those whose children the check may have missed: on a host that
// was not read completely, in a namespace that is newer than the check, and in that of another provider whose Host is the same cluster.
func (l *look) addUnused(from listedPlane, namespaces []metav1.PartialObjectMetadata) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.partlyRead.Has(from) {
		return
	}
	used := l.usedNamespaces(from.host)
	for _, namespace := range namespaces {
		isOld := namespace.CreationTimestamp.Time.Before(l.began.Truncate(time.Second)) // timestamps have whole seconds
		isOwn := from.host.Cluster == "" || namespace.Labels[v1alpha1.LabelIsolatedProvider] == from.host.Cluster.String()
		if isOld && isOwn && !used.Has(namespace.Name) && namespace.DeletionTimestamp == nil {
			l.report.UnusedNamespaces = append(l.report.UnusedNamespaces, UnusedNamespace{Plane: from.String(), Name: namespace.Name})
		}
	}
}

// usedNamespaces are those of a host's children that exist, or that an inventory announces.
func (l *look) usedNamespaces(host v1alpha1.HostKey) sets.Set[string] {
	children := slices.Collect(maps.Keys(l.labelled))
	for _, i := range l.instances {
		for _, row := range i.Status.Composition.Resources {
			children = append(children, i.child(row))
		}
	}
	used := l.namespacesOfComposites()
	for _, at := range children {
		if at.cluster == "" && at.host == host {
			used.Insert(cmp.Or(at.namespace, at.name))
		}
	}
	return used
}
