package plane

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// allConsumers is the cluster of reads over all consumers of an export.
const allConsumers logicalcluster.Name = "*"

// Watch implements Sources. handle gets metadata only. Whole objects only travel if the set has a cache.
//
// On the host and in a provider's workspace, one watch of a resource is for the children of all blueprints. In the consumers' workspaces,
// each export only sees what it has claimed.
func (s *Set) Watch(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, blueprintLabel string, gvr schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error {
	selected := childrenOf(target, export, blueprintLabel)
	to := &subscriber{labels: markLabelsOf(selected), relists: true, handle: handle}
	if target == v1alpha1.TargetConsumer {
		return s.watchConsumers(ctx, export, selected.String(), gvr, *to)
	}
	if target == v1alpha1.TargetHost {
		return s.watchHost(ctx, gvr, true, *to)
	}
	source, _, err := s.source(ctx, target, export, v1alpha1.LabelBlueprint, gvr)
	if err != nil {
		return err
	}
	s.children.join(ctx, sharedResource{target: target, workspace: export.Cluster, gvr: gvr}, source, to)
	return nil
}

// WatchAll implements Sources. In consumers' workspaces, the first list of each shard is followed by a Bookmark.
func (s *Set) WatchAll(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, gvr schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error {
	return s.WatchAllWithOutages(ctx, target, export, gvr, handle, nil)
}

// WatchAllWithOutages is WatchAll, and calls onOutage whenever it can't list, or loses its server. It keeps trying. onOutage must not block.
func (s *Set) WatchAllWithOutages(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, gvr schema.GroupVersionResource, handle func(watch.EventType, metav1.Object), onOutage func()) error {
	to := subscriber{labels: markLabelsOf(nil), reader: export, handle: handle, onOutage: onOutage}
	if target == v1alpha1.TargetConsumer {
		return s.watchConsumers(ctx, export, "", gvr, to)
	}
	if target == v1alpha1.TargetHost {
		return s.watchHost(ctx, gvr, false, to)
	}
	source, of, err := s.source(ctx, target, export, "", gvr)
	if err != nil {
		return err
	}
	s.reflectFor(ctx, string(target)+" "+gvr.String()+" of "+export.String(), source, of, to)
	return nil
}

// childrenOf are the labels of the children to be watched. Blueprints of different workspaces may have one name,
// and the host has the children of all of them.
func childrenOf(target v1alpha1.Target, export v1alpha1.ExportKey, blueprintLabel string) labels.Set {
	if target == v1alpha1.TargetHost {
		return labels.Set{v1alpha1.LabelBlueprint: blueprintLabel, v1alpha1.LabelProviderCluster: export.Cluster.String()}
	}
	return labels.Set{v1alpha1.LabelBlueprint: blueprintLabel}
}

// watchConsumers lists and watches the objects that the selector picks, until ctx ends. Each shard has its own watch and store, and the
// subscriber gets one event at a time.
func (s *Set) watchConsumers(ctx context.Context, export v1alpha1.ExportKey, selector string, gvr schema.GroupVersionResource, to subscriber) error {
	if err := s.consumers.WaitBound(ctx, export); err != nil && ctx.Err() == nil {
		return err
	}
	to = to.serialized()
	s.EachShard(ctx, export, func(ctx context.Context, url string, consumers metadata.Interface) {
		of := childcache.Selection{Scope: childcache.Scope{Server: url, GVR: gvr}, SpansWorkspaces: true}
		source := s.lists.paced(url, export.Cluster, s.caching(listWatch(consumers.Resource(gvr), selector), s.allConsumersAt(url), selector, of))
		s.reflectFor(ctx, "consumer "+gvr.String()+" at "+url, source, of, to)
	})
	return nil
}

// source lists and watches the objects in a provider's workspace that the selector picks.
func (s *Set) source(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, selector string, gvr schema.GroupVersionResource) (_ *cache.ListWatch, of childcache.Selection, _ error) {
	config, err := s.Config(ctx, target, export, allConsumers)
	if err != nil {
		return nil, of, err
	}
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, of, err
	}
	of = childcache.Selection{Scope: childcache.Scope{Server: config.Host, GVR: gvr}}
	return s.caching(Movable(listWatch(client.Resource(gvr), selector)), config, selector, of), of, nil
}

func listWatch(objects metadata.ResourceInterface, selector string) *cache.ListWatch {
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			options.LabelSelector = selector
			list, err := objects.List(ctx, options)
			if err == nil && selector == "" {
				trim(list.Items)
			}
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			options.LabelSelector = selector
			return objects.Watch(ctx, options)
		},
	}
}

// trim removes what no event is about. A list of all objects of a resource is in memory as a whole, and
// managed fields and annotations are most of it.
func trim(list []metav1.PartialObjectMetadata) {
	for i := range list {
		of := &list[i].ObjectMeta
		left := metav1.ObjectMeta{Namespace: of.Namespace, Name: of.Name, UID: of.UID, ResourceVersion: of.ResourceVersion, Labels: of.Labels}
		if cluster, ok := of.Annotations[v1alpha1.AnnotationCluster]; ok {
			left.Annotations = map[string]string{v1alpha1.AnnotationCluster: cluster}
		}
		*of = left
	}
}
