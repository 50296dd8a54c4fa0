package cli

import (
	"context"
	"path"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/internal/client/reader"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// maxEndingInstances bounds the instances that are read in one workspace. One that waits is enough for an answer.
const maxEndingInstances = 50

var childWorkspaces = schema.GroupVersionResource{Group: "tenancy.kcp.io", Version: "v1alpha1", Resource: "workspaces"}

// workspaceVisitor looks into the Workspaces that a deletion waits for, as the user. What the user may not read is left out.
type workspaceVisitor struct {
	*reader.Reader
	config *rest.Config
}

// visit gives each such node a graph, whose nodes are the instances that are being deleted in that workspace.
func (v workspaceVisitor) visit(ctx context.Context, g *graph.Graph) {
	for i := range g.Nodes {
		node := &g.Nodes[i]
		switch {
		case node.State != v1alpha1.StateDeleting, node.Plane != v1alpha1.TargetConsumer:
		case node.Graph != nil:
			v.visit(ctx, node.Graph)
		case node.APIVersion == childWorkspaces.GroupVersion().String() && node.Resource == childWorkspaces.Resource && node.Name != "":
			inside, err := v.enter(ctx, node.Name)
			if err != nil {
				klog.FromContext(ctx).V(2).Info("workspace can't be read", "child", node.Name, "err", err)
				continue
			}
			root := graph.Instance{APIVersion: node.APIVersion, Kind: node.Kind, Resource: node.Resource, Name: node.Name}
			node.Graph = &graph.Graph{Instance: root, Nodes: inside.endingInstances(ctx)}
		}
	}
}

// enter stays with the server of the user's kubeconfig, whatever URL the Workspace has.
func (v workspaceVisitor) enter(ctx context.Context, name string) (workspaceVisitor, error) {
	workspace, err := v.Objects.Resource(childWorkspaces).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return workspaceVisitor{}, err
	}
	cluster, _, _ := unstructured.NestedString(workspace.Object, "spec", "cluster")
	config := rest.CopyConfig(v.config)
	server, _, _ := strings.Cut(config.Host, "/clusters/")
	config.Host = server + path.Join("/clusters", cluster)
	inside, err := reader.New(config)
	return workspaceVisitor{inside, config}, err
}

func (v workspaceVisitor) endingInstances(ctx context.Context) (nodes []graph.Node) {
	listed, err := metadata.NewForConfig(v.config)
	if err != nil {
		return nil
	}
	for _, resource := range v.customResources() {
		list, err := listed.Resource(resource).List(ctx, metav1.ListOptions{})
		if err != nil {
			continue
		}
		for _, item := range list.Items {
			isEnding := item.DeletionTimestamp != nil && slices.Contains(item.Finalizers, v1alpha1.Finalizer)
			if !isEnding || len(nodes) == maxEndingInstances {
				continue
			}
			if node, err := v.nodeOf(ctx, resource, item.ObjectMeta); err == nil {
				nodes = append(nodes, node)
			}
		}
	}
	return nodes
}

// customResources are those that may be kinds of instances.
func (v workspaceVisitor) customResources() (resources []schema.GroupVersionResource) {
	client, err := discovery.NewDiscoveryClientForConfig(v.config)
	if err != nil {
		return nil
	}
	lists, _ := client.ServerPreferredResources() // some groups may be gone already
	for _, list := range lists {
		version, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil || !fate.IsCustom(version.Group) || strings.HasSuffix(version.Group, ".kcp.io") {
			continue
		}
		for _, resource := range list.APIResources {
			resources = append(resources, version.WithResource(resource.Name))
		}
	}
	slices.SortFunc(resources, func(a, b schema.GroupVersionResource) int { return strings.Compare(a.String(), b.String()) })
	return resources
}

func (v workspaceVisitor) nodeOf(ctx context.Context, resource schema.GroupVersionResource, of metav1.ObjectMeta) (graph.Node, error) {
	instance, err := v.Objects.Resource(resource).Namespace(of.Namespace).Get(ctx, of.Name, metav1.GetOptions{})
	if err != nil {
		return graph.Node{}, err
	}
	g, err := v.Graph(ctx, instance, graph.Options{Resource: resource.Resource})
	if err != nil {
		return graph.Node{}, err
	}
	v.visit(ctx, g)
	return graph.Node{
		ID: string(of.UID), ResourceID: kindAndName(instance), Plane: v1alpha1.TargetConsumer,
		APIVersion: instance.GetAPIVersion(), Kind: instance.GetKind(), Resource: resource.Resource, Namespace: of.Namespace, Name: of.Name,
		State: v1alpha1.StateDeleting, Health: graph.Progressing, Graph: g,
		Reason: v1alpha1.ReasonWaitsForContents, Message: reasons.Of(v1alpha1.ReasonDeleting).Phrase,
	}, nil
}
