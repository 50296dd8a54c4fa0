package plane

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// watchHost watches the objects of a resource on the host until ctx ends: the children of all blueprints, or else all objects. Each
// namespace to which krop is confined has its own watch, and the subscriber gets one event at a time.
func (s *Set) watchHost(ctx context.Context, gvr schema.GroupVersionResource, onlyChildren bool, to subscriber) error {
	to = to.serialized()
	return s.eachConnection(ctx, func(ctx context.Context, connection *HostConnection) error {
		defer to.reportOutage()
		client, err := metadata.NewForConfig(connection.config)
		if err != nil {
			return err
		}
		var running sync.WaitGroup
		for _, namespace := range connection.namespacesOf(ctx, gvr) {
			of, objects := sharedResource{target: v1alpha1.TargetHost, workspace: s.on.Cluster, namespace: namespace, gvr: gvr}, client.Resource(gvr).Namespace(namespace)
			running.Go(func() {
				selection := childcache.Selection{Scope: childcache.Scope{Server: connection.cacheKey, GVR: gvr}, Namespace: namespace, OnePage: connection.untrusted}
				if onlyChildren {
					source := s.caching(listWatch(objects, v1alpha1.LabelBlueprint), connection.config, v1alpha1.LabelBlueprint, selection)
					connection.children.join(ctx, of, connection.bounded(source), new(to))
					return
				}
				s.reflectFor(ctx, of.String(), connection.bounded(listWatch(objects, "")), selection, to)
			})
		}
		running.Wait()
		return nil
	})
}

// namespacesOf are those in which a resource has to be watched. The empty one stands for all. It waits until the host serves the resource,
// and returns none if ctx ends first.
func (c *HostConnection) namespacesOf(ctx context.Context, gvr schema.GroupVersionResource) (namespaces []string) {
	if len(c.namespaces) == 0 {
		return []string{metav1.NamespaceAll}
	}
	_ = WatchBackoff().DelayFunc().Until(ctx, true, true, wait.ConditionWithContextFunc(func(ctx context.Context) (bool, error) {
		served := &metav1.APIResourceList{}
		err := c.server.client.Get().AbsPath("/" + groupVersionPath(gvr.GroupVersion())).Timeout(callTimeout).Do(ctx).Into(served)
		i := slices.IndexFunc(served.APIResources, func(resource metav1.APIResource) bool { return resource.Name == gvr.Resource })
		if err != nil || i < 0 {
			return false, nil
		}
		if namespaces = c.namespaces; !served.APIResources[i].Namespaced {
			namespaces = []string{metav1.NamespaceAll}
		}
		return true, nil
	}))
	return namespaces
}

// bounded keeps a tenant's server from filling krop's memory. The size of each answer is limited, so a list has one page, and one
// watch follows it. That also finds the right version on a cluster that was restored.
func (c *HostConnection) bounded(source *cache.ListWatch) *cache.ListWatch {
	if !c.untrusted {
		return source
	}
	var watched atomic.Bool
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			watched.Store(false)
			options.Limit = 0
			list, err := source.ListWithContext(ctx, options)
			if page, ok := list.(metav1.ListInterface); ok && err == nil && page.GetContinue() != "" {
				return nil, ErrIncomplete
			}
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			if watched.Swap(true) {
				return nil, apierrors.NewResourceExpired("the watch has ended")
			}
			return source.WatchWithContext(ctx, options)
		},
	}
}
