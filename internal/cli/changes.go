package cli

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/internal/client/graph"
)

// changes says when instances have changed. The status of an instance has all that krop knows of its children.
type changes struct {
	objects  dynamic.Interface
	done     <-chan struct{}
	watched  map[watchedInstance]bool
	happened chan struct{}
}

// watchedInstance has no name if all instances of a namespace are watched.
type watchedInstance struct {
	schema.GroupVersionResource
	namespace, name string
}

// newChanges watches until the context is done.
func newChanges(ctx context.Context, objects dynamic.Interface) *changes {
	return &changes{objects: objects, done: ctx.Done(), watched: map[watchedInstance]bool{}, happened: make(chan struct{}, 1)}
}

// watch begins to watch the instances of the graphs, nested ones included; all of their kind if others may come.
func (c *changes) watch(graphs []*graph.Graph, all bool) {
	for _, g := range graphs {
		gv, err := schema.ParseGroupVersion(g.Instance.APIVersion)
		if err != nil {
			continue // it has been read under this version
		}
		instance := watchedInstance{gv.WithResource(g.Instance.Resource), g.Instance.Namespace, g.Instance.Name}
		if all {
			instance.name = ""
		}
		if !c.watched[instance] {
			c.watched[instance] = true
			c.begin(instance)
		}
		for _, node := range g.Nodes {
			if node.Graph != nil {
				c.watch([]*graph.Graph{node.Graph}, false)
			}
		}
	}
}

func (c *changes) begin(instance watchedInstance) {
	only := func(options *metav1.ListOptions) {
		if instance.name == "" {
			return
		}
		options.FieldSelector = fields.OneTermEqualSelector(metav1.ObjectNameField, instance.name).String()
	}
	informer := dynamicinformer.NewFilteredDynamicInformer(c.objects, instance.GroupVersionResource, instance.namespace, 0, cache.Indexers{}, only).Informer()
	notify := func() {
		select {
		case c.happened <- struct{}{}:
		default: // one is enough: everything is read again
		}
	}
	_, _ = informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(any) { notify() }, UpdateFunc: func(any, any) { notify() }, DeleteFunc: func(any) { notify() },
	})
	go informer.Run(c.done)
}
