// Package reader reads what an instance consists of, as a user: krop tree, krop why and krop ui show it.
package reader

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Reader reads as the user of a kubeconfig.
type Reader struct {
	// Objects is the user's connection to the workspace.
	Objects  dynamic.Interface
	metadata metadata.Interface
}

// New makes a Reader.
func New(config *rest.Config) (*Reader, error) {
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	listed, err := metadata.NewForConfig(config)
	return &Reader{Objects: objects, metadata: listed}, err
}

// Graph is the graph of an instance, nested instances included. It sets options.Known to all that the user may see.
func (r *Reader) Graph(ctx context.Context, instance *unstructured.Unstructured, options graph.Options) (*graph.Graph, error) {
	options.Known = r.Children(ctx, instance)[instance.GetUID()]
	return graph.Of(instance, options)
}

// Children returns graph.Options.Known for each of the instances, by its UID. For each level of nesting, it lists a kind once in a
// namespace. The children's content may be secret, so only that of nested instances is read. What the user may not see is left out.
func (r *Reader) Children(ctx context.Context, instances ...*unstructured.Unstructured) map[types.UID]graph.Objects {
	own := map[types.UID]graph.Objects{}
	for level := instances; len(level) > 0; {
		for _, instance := range level {
			own[instance.GetUID()] = graph.Objects{}
		}
		level = r.learn(ctx, level, own)
	}
	all := map[types.UID]graph.Objects{}
	for _, instance := range instances {
		all[instance.GetUID()] = graph.Objects{}
		collect(all[instance.GetUID()], instance.GetUID(), own)
	}
	return all
}

// collect adds the children of an instance, and theirs.
func collect(into graph.Objects, instance types.UID, own map[types.UID]graph.Objects) {
	for key, child := range own[instance] {
		if into[key] == nil { // anybody can write labels that form a circle
			into[key] = child
			collect(into, child.GetUID(), own)
		}
	}
}

// listsAtOnce is for instances that have a namespace each.
const listsAtOnce = 8

// learn puts the children of instances into own. It returns the nested instances that own lacks.
func (r *Reader) learn(ctx context.Context, instances []*unstructured.Unstructured, own map[types.UID]graph.Objects) (nested []*unstructured.Unstructured) {
	var lists errgroup.Group
	lists.SetLimit(listsAtOnce)
	var mutex sync.Mutex // guards own and nested
	for kind, parents := range kindsOf(instances) {
		lists.Go(func() error {
			children := r.list(ctx, kind, parents)
			mutex.Lock()
			defer mutex.Unlock()
			for _, c := range children {
				key := v1alpha1.ObjectKey{Target: v1alpha1.TargetConsumer, GroupResource: kind.GroupResource(), Namespace: kind.namespace, Name: c.name}
				own[c.parent][key] = c.object
				if c.isWhole && own[c.object.GetUID()] == nil {
					nested = append(nested, c.object)
				}
			}
			return nil
		})
	}
	_ = lists.Wait() // none fails
	return nested
}

// kindIn is a kind in a namespace, which is empty for cluster-scoped kinds.
type kindIn struct {
	schema.GroupVersionResource
	namespace string
}

// kindsOf returns the kinds of children in the instances' workspace, each with the instances that have it.
func kindsOf(instances []*unstructured.Unstructured) map[kindIn]sets.Set[types.UID] {
	kinds := map[kindIn]sets.Set[types.UID]{}
	for _, instance := range instances {
		rows, _ := graph.Rows(instance) // graph.Of returns the error
		for _, row := range rows {
			if row.Target != v1alpha1.TargetConsumer || row.Name == "" {
				continue
			}
			kind := kindIn{row.GVR(), row.Namespace}
			if kinds[kind] == nil {
				kinds[kind] = sets.New[types.UID]()
			}
			kinds[kind].Insert(instance.GetUID())
		}
	}
	return kinds
}

// child is a listed object. Unless it is whole, it has only its UID and its age.
type child struct {
	parent  types.UID
	name    string
	object  *unstructured.Unstructured
	isWhole bool
}

// list returns the children of these parents. It takes a second request if some are instances.
func (r *Reader) list(ctx context.Context, kind kindIn, parents sets.Set[types.UID]) (children []child) {
	options := metav1.ListOptions{LabelSelector: v1alpha1.LabelInstanceUID}
	if len(parents) == 1 {
		options.LabelSelector += "=" + string(parents.UnsortedList()[0])
	}
	list, err := r.metadata.Resource(kind.GroupVersionResource).Namespace(kind.namespace).List(ctx, options)
	if err != nil {
		klog.FromContext(ctx).V(2).Info("children can't be listed", "resource", kind, "err", err)
		return nil
	}
	instances := sync.OnceValue(func() map[types.UID]*unstructured.Unstructured { return r.listWhole(ctx, kind, options) })
	for i := range list.Items {
		item := &list.Items[i]
		c := child{parent: types.UID(item.Labels[v1alpha1.LabelInstanceUID]), name: item.Name}
		if !parents.Has(c.parent) {
			continue
		}
		if slices.Contains(item.Finalizers, v1alpha1.Finalizer) {
			c.object, c.isWhole = instances()[item.UID]
		}
		if !c.isWhole {
			c.object = &unstructured.Unstructured{}
			c.object.SetUID(item.UID)
			c.object.SetCreationTimestamp(item.CreationTimestamp)
		}
		children = append(children, c)
	}
	return children
}

func (r *Reader) listWhole(ctx context.Context, kind kindIn, options metav1.ListOptions) map[types.UID]*unstructured.Unstructured {
	list, err := r.Objects.Resource(kind.GroupVersionResource).Namespace(kind.namespace).List(ctx, options)
	if err != nil {
		klog.FromContext(ctx).V(2).Info("nested instances can't be listed", "resource", kind, "err", err)
		return nil
	}
	byUID := map[types.UID]*unstructured.Unstructured{}
	for i := range list.Items {
		byUID[list.Items[i].GetUID()] = &list.Items[i]
	}
	return byUID
}
