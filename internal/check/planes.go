package check

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// location is where an object is. A workspace may be that of a consumer and of a provider, so it doesn't say for whom.
type location struct {
	cluster logicalcluster.Name // empty on a host
	host    v1alpha1.HostKey
	schema.GroupResource
	namespace, name string
}

func (a location) String() string {
	name := a.name
	if a.namespace != "" {
		name = a.namespace + "/" + name
	}
	return a.GroupResource.String() + " " + name
}

// allConsumers is the cluster of reads over all consumers of an export.
const allConsumers logicalcluster.Name = "*"

// listedPlane is one whose labelled objects are listed: a provider's workspace, the workspaces of an export's consumers, or the host.
type listedPlane struct {
	target v1alpha1.Target
	export v1alpha1.ExportKey
	host   v1alpha1.HostKey
}

func (s listedPlane) String() string {
	switch s.target {
	case v1alpha1.TargetConsumer:
		return "consumers of " + s.export.String()
	case v1alpha1.TargetProvider:
		return "provider " + s.export.Cluster.String()
	}
	if s.host.Name != "" {
		return "host " + s.host.String()
	}
	return string(s.target)
}

// readLabelled finds all objects with krop's labels, of whatever kind, on all planes.
func (l *look) readLabelled(ctx context.Context) error {
	sources := l.hostPlanes()
	for provider := range l.providers {
		sources = append(sources, listedPlane{target: v1alpha1.TargetProvider, export: v1alpha1.ExportKey{Cluster: provider}})
	}
	for export := range l.exports {
		if len(l.bindings[export]) > 0 {
			sources = append(sources, listedPlane{target: v1alpha1.TargetConsumer, export: export})
		}
	}
	err := each(ctx, sources, l.readSource)
	l.report.Checked.Labelled = len(l.labelled)
	return err
}

func (l *look) readLabelledAt(ctx context.Context, from listedPlane, config *rest.Config) {
	resources, err := listable(config)
	if err != nil {
		l.notRead(from, from.String(), err)
	}
	if from.target == v1alpha1.TargetConsumer {
		l.addClaimed(claimedResources{from, config, resources})
	}
	var confined []string
	if from.target == v1alpha1.TargetHost {
		confined, _ = l.config.Planes.On(from.host).HostNamespaces(ctx) // it has a configuration
	}
	for _, namespace := range append([]string{metav1.NamespaceAll}, confined...) {
		l.readLabelledIn(ctx, from, config, resources, namespace)
	}
}

func (l *look) readLabelledIn(ctx context.Context, from listedPlane, config *rest.Config, resources []schema.GroupVersionResource, namespace string) {
	for _, resource := range resources {
		found, err := list(ctx, config, resource, namespace, v1alpha1.LabelInstanceUID)
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || apierrors.IsMethodNotSupported(err) {
			continue // krop can't have written what it may not read
		}
		if err != nil {
			l.notRead(from, resource.GroupResource().String()+" of "+from.String(), err)
		}
		for i := range found {
			l.addLabelled(from, resource.GroupResource(), &found[i])
		}
	}
}

// notRead reports that some labelled objects of a plane could not be listed.
func (l *look) notRead(from listedPlane, what string, reason error) {
	l.notChecked(what, reason)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.partlyRead.Insert(from)
}

func (l *look) addLabelled(from listedPlane, resource schema.GroupResource, object *metav1.PartialObjectMetadata) {
	at := location{host: from.host, GroupResource: resource, namespace: object.Namespace, name: object.Name}
	switch from.target {
	case v1alpha1.TargetConsumer:
		at.cluster = logicalcluster.From(object)
	case v1alpha1.TargetProvider:
		at.cluster = from.export.Cluster
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.labelled[at] = object
}

// listable are the resources that a plane serves, each in its preferred version. With an error, some are missing.
func listable(config *rest.Config) ([]schema.GroupVersionResource, error) {
	client, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, err
	}
	lists, failed := discovery.ServerPreferredResources(client)
	found, err := discovery.GroupVersionResources(discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list"}}, lists))
	return slices.Collect(maps.Keys(found)), errors.Join(err, failed)
}

// list reads the metadata of the objects that a selector picks: neither Secrets nor large specs travel.
func list(ctx context.Context, config *rest.Config, resource schema.GroupVersionResource, namespace, selector string) ([]metav1.PartialObjectMetadata, error) {
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	found, err := client.Resource(resource).Namespace(namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, err
	}
	return found.Items, nil
}

// find reads the child of a row. It is nil if the child is known not to exist; an error says that this isn't known.
func (l *look) find(ctx context.Context, of *instance, row v1alpha1.ComposedResource) (metav1.Object, error) {
	place, err := l.config.Planes.On(of.host()).For(ctx, row.Target, of.export, of.at.cluster)
	if err != nil {
		return nil, err
	}
	object, _, err := place.Find(ctx, plane.Object{GVR: row.GVR(), Kind: row.Kind, Namespace: row.Namespace, Name: row.Name})
	if plane.IsGone(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return object, nil
}
