// Package reader reads what an instance consists of, as a user: krop tree, krop why and krop ui show it.
package reader

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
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
	options.Known = graph.Objects{}
	r.learn(ctx, instance, options.Known)
	return graph.Of(instance, options)
}

// kindIn is a kind in a namespace, which is empty for cluster-scoped kinds.
type kindIn struct {
	schema.GroupVersionResource
	namespace string
}

// learn reads the instance's children in its workspace. Their content isn't read, which may be secret, except for that of nested
// instances. What the user may not see is left out.
func (r *Reader) learn(ctx context.Context, instance *unstructured.Unstructured, known graph.Objects) {
	rows, err := graph.Rows(instance)
	if err != nil {
		return // graph.Of says it
	}
	listed := map[kindIn]bool{}
	for _, row := range rows {
		kind := kindIn{row.GVR(), row.Namespace}
		if row.Target != v1alpha1.TargetConsumer || row.Name == "" || listed[kind] {
			continue
		}
		listed[kind] = true
		r.learnKind(ctx, kind, v1alpha1.LabelInstanceUID+"="+string(instance.GetUID()), known)
	}
}

func (r *Reader) learnKind(ctx context.Context, kind kindIn, selector string, known graph.Objects) {
	list, err := r.metadata.Resource(kind.GroupVersionResource).Namespace(kind.namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		klog.FromContext(ctx).V(2).Info("children can't be listed", "resource", kind, "err", err)
		return
	}
	for i := range list.Items {
		child := &unstructured.Unstructured{Object: map[string]any{}}
		child.SetUID(list.Items[i].UID)
		child.SetCreationTimestamp(list.Items[i].CreationTimestamp)
		if slices.Contains(list.Items[i].Finalizers, v1alpha1.Finalizer) {
			if nested, err := r.Objects.Resource(kind.GroupVersionResource).Namespace(kind.namespace).Get(ctx, list.Items[i].Name, metav1.GetOptions{}); err == nil {
				child = nested
				r.learn(ctx, nested, known)
			}
		}
		known[v1alpha1.ObjectKey{
			Target: v1alpha1.TargetConsumer, GroupResource: kind.GroupResource(), Namespace: kind.namespace, Name: list.Items[i].Name,
		}] = child
	}
}
