package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

const fieldManager = "krop-migrate"

var (
	blueprints      = v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions")
	exports         = kcp.Bound().GroupVersion().WithResource("apiexports")
	configMaps      = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	leases          = schema.GroupVersionResource{Group: "coordination.k8s.io", Version: "v1", Resource: "leases"}
	logicalClusters = schema.GroupVersionResource{Group: "core.kcp.io", Version: "v1alpha1", Resource: "logicalclusters"}
)

// clients reach the three planes as the user of the command.
type clients struct {
	cluster logicalcluster.Name
	// path is that of the provider's workspace, or else its id.
	path     string
	provider dynamic.Interface
	kcp      *kcp.Client
	planes   *plane.Set
}

func connect(ctx context.Context, config Config) (*clients, error) {
	workspace, err := dynamic.NewForConfig(config.REST)
	if err != nil {
		return nil, err
	}
	cluster, err := workspace.Resource(logicalClusters).Get(ctx, "cluster", metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("reading the provider's workspace at %s: %w", config.REST.Host, err)
	}
	c := &clients{cluster: logicalcluster.From(cluster)}
	c.path = cmp.Or(cluster.GetAnnotations()["kcp.io/path"], c.cluster.String())
	if c.kcp, err = kcp.New(kcp.Config{REST: config.REST, Home: logicalcluster.NewPath(config.Home)}); err != nil {
		return nil, err
	}
	if c.planes, err = plane.New(plane.Config{Kcp: config.REST, Host: config.Host, Consumers: kcp.NewBindings(c.kcp)}); err != nil {
		return nil, err
	}
	c.provider, err = c.on(ctx, v1alpha1.TargetProvider, v1alpha1.InstanceKey{Export: v1alpha1.ExportKey{Cluster: c.cluster}})
	return c, err
}

// on is a client for one of an instance's planes.
func (c *clients) on(ctx context.Context, target v1alpha1.Target, of v1alpha1.InstanceKey) (dynamic.Interface, error) {
	config, err := c.planes.Config(ctx, target, of.Export, of.Cluster)
	if err != nil {
		return nil, err
	}
	return dynamic.NewForConfig(config)
}

// location is where an object is, seen from its instance.
type location struct {
	Target    v1alpha1.Target             `json:"target"`
	Resource  schema.GroupVersionResource `json:"resource"`
	Namespace string                      `json:"namespace,omitempty"`
	Name      string                      `json:"name"`
}

func (l location) key() v1alpha1.ObjectKey {
	return v1alpha1.ObjectKey{Target: l.Target, GroupResource: l.Resource.GroupResource(), Namespace: l.Namespace, Name: l.Name}
}

func (l location) String() string {
	return fmt.Sprintf("%s %s (%s)", l.Resource.GroupResource(), qualified(l.Namespace, l.Name), l.Target)
}

// get returns an object, or nil if there is none, and a client to write it.
func (c *clients) get(ctx context.Context, of v1alpha1.InstanceKey, at location) (*unstructured.Unstructured, dynamic.ResourceInterface, error) {
	client, err := c.on(ctx, at.Target, of)
	if err != nil {
		return nil, nil, err
	}
	objects := client.Resource(at.Resource).Namespace(at.Namespace)
	object, err := objects.Get(ctx, at.Name, metav1.GetOptions{})
	if plane.IsGone(err) {
		return nil, objects, nil
	}
	return object, objects, err
}

func (c *clients) list(ctx context.Context, of v1alpha1.InstanceKey, at location, selector string) ([]*unstructured.Unstructured, error) {
	client, err := c.on(ctx, at.Target, of)
	if err != nil {
		return nil, err
	}
	return items(client.Resource(at.Resource).Namespace(at.Namespace).List(ctx, metav1.ListOptions{LabelSelector: selector}))
}

// selected returns what krop's server will find for a reference with a selector.
func (c *clients) selected(ctx context.Context, of v1alpha1.InstanceKey, reference *engine.Reference) ([]*unstructured.Unstructured, error) {
	at := location{Target: reference.Target, Resource: reference.GVR, Namespace: reference.Namespace}
	objects, err := c.list(ctx, of, at, reference.Selector.String())
	list := engine.VisibleList{Reader: of, Target: reference.Target, Host: reference.Host, Resource: reference.GVR.GroupResource()}
	return slices.DeleteFunc(objects, func(object *unstructured.Unstructured) bool { return list.Hides(object) }), err
}

func items(list *unstructured.UnstructuredList, err error) ([]*unstructured.Unstructured, error) {
	if _, err := plane.CompleteList(list, err); err != nil {
		return nil, err
	}
	objects := make([]*unstructured.Unstructured, len(list.Items))
	for i := range list.Items {
		objects[i] = &list.Items[i]
	}
	return objects, nil
}

// remove deletes an object that is in the file. That is never a child.
func remove(ctx context.Context, from dynamic.ResourceInterface, name string, options metav1.DeleteOptions) error {
	if err := from.Delete(ctx, name, options); !apierrors.IsNotFound(err) {
		return err
	}
	return nil
}

func withUID(object metav1.Object) metav1.DeleteOptions {
	return *metav1.NewPreconditionDeleteOptions(string(object.GetUID()))
}
