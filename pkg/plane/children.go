package plane

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/pager"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ListChildren calls visit with the metadata of each object that Watch is about, as the API servers have it now. It reads page by
// page. Objects may be missing even without an error, so their absence proves nothing.
//
// Deprecated: krop no longer calls it. Watch lists the same objects.
func (s *Set) ListChildren(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, blueprintLabel string, gvr schema.GroupVersionResource, visit func(metav1.Object)) error {
	scopes, err := s.scopesOf(ctx, target, export, gvr)
	for _, scope := range scopes {
		err = errors.Join(err, scope.list(ctx, gvr, childrenOf(target, export, blueprintLabel).String(), visit))
	}
	return err
}

// listScope is what one list covers: a shard's consumers, a workspace, a cluster, or a namespace of it.
type listScope struct {
	config    *rest.Config
	namespace string
}

func (s *Set) scopesOf(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, gvr schema.GroupVersionResource) (scopes []listScope, _ error) {
	switch target {
	case v1alpha1.TargetConsumer:
		urls, _ := s.urlsInUse(export)
		for _, url := range urls {
			scopes = append(scopes, listScope{config: s.allConsumersAt(url)})
		}
	case v1alpha1.TargetHost:
		connection, err := s.hostConnection(ctx)
		if err != nil {
			return nil, err
		}
		for _, namespace := range connection.namespacesOf(ctx, gvr) {
			scopes = append(scopes, listScope{connection.config, namespace})
		}
	default:
		config, err := s.Config(ctx, target, export, allConsumers)
		if err != nil {
			return nil, err
		}
		scopes = append(scopes, listScope{config: config})
	}
	return scopes, nil
}

func (s listScope) list(ctx context.Context, gvr schema.GroupVersionResource, selector string, visit func(metav1.Object)) error {
	client, err := metadata.NewForConfig(s.config)
	if err != nil {
		return err
	}
	pages := pager.New(pager.ListPageFunc(listWatch(client.Resource(gvr).Namespace(s.namespace), selector).ListWithContextFunc))
	pages.PageBufferSize = 0
	return pages.EachListItem(ctx, metav1.ListOptions{}, func(item runtime.Object) error {
		visit(item.(metav1.Object))
		return nil
	})
}
