package agent

import (
	"cmp"
	"context"
	"encoding/base64"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// directory caches what the agent is configured by: its kinds, the Secrets of its namespace, and the metadata of definitions.
type directory struct {
	namespace                                                    string
	connections, clusterBindings, bindings, secrets, definitions cache.SharedIndexInformer
}

func newDirectory(cluster *rest.Config, namespace string, changed *concurrent.Signal) (*directory, error) {
	objects, err := dynamic.NewForConfig(cluster)
	if err != nil {
		return nil, err
	}
	names, err := metadata.NewForConfig(cluster)
	if err != nil {
		return nil, err
	}
	of := func(resource schema.GroupVersionResource, namespace string) cache.SharedIndexInformer {
		return dynamicinformer.NewFilteredDynamicInformer(objects, resource, namespace, 0, nil, nil).Informer()
	}
	d := &directory{
		namespace: namespace, secrets: of(api.Secrets, namespace),
		connections: of(api.Connections, ""), clusterBindings: of(api.ClusterBindings, ""), bindings: of(api.Bindings, ""),
		definitions: metadatainformer.NewFilteredMetadataInformer(names, api.Definitions, "", 0, nil, nil).Informer(),
	}
	for _, informer := range d.informers() {
		if _, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
			AddFunc: func(any) { changed.Broadcast() }, UpdateFunc: func(any, any) { changed.Broadcast() }, DeleteFunc: func(any) { changed.Broadcast() },
		}); err != nil {
			return nil, err
		}
	}
	return d, d.definitions.SetTransform(trimDefinition)
}

// trimDefinition drops what is large: kubectl keeps a whole definition in an annotation.
func trimDefinition(object any) (any, error) {
	if definition, is := object.(*metav1.PartialObjectMetadata); is {
		definition.ManagedFields = nil
		definition.Annotations = map[string]string{api.AnnotationConnection: definition.Annotations[api.AnnotationConnection]}
	}
	return object, nil
}

func (d *directory) informers() []cache.SharedIndexInformer {
	return []cache.SharedIndexInformer{d.connections, d.clusterBindings, d.bindings, d.secrets, d.definitions}
}

// start returns true when all caches are filled, and false if ctx ends first.
func (d *directory) start(ctx context.Context) bool {
	for _, informer := range d.informers() {
		go informer.RunWithContext(ctx)
	}
	return cache.WaitForCacheSync(ctx.Done(), d.isFilled)
}

func (d *directory) isFilled() bool {
	return !slices.ContainsFunc(d.informers(), func(informer cache.SharedIndexInformer) bool { return !informer.HasSynced() })
}

func listOf[T any](informer cache.SharedIndexInformer) (all []T) {
	for _, stored := range informer.GetStore().List() {
		var typed T
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(stored.(*unstructured.Unstructured).Object, &typed); err != nil {
			klog.Background().Error(err, "an object doesn't fit the schema of its kind")
			continue
		}
		all = append(all, typed)
	}
	return all
}

func (d *directory) allConnections() []api.Connection { return listOf[api.Connection](d.connections) }

func (d *directory) connection(name string) (metav1.Object, bool) {
	stored, exists, _ := d.connections.GetStore().GetByKey(name) // a store has no errors
	if !exists {
		return nil, false
	}
	return stored.(*unstructured.Unstructured), true
}

// allBindings returns both kinds in the order of their precedence: ClusterBindings, which have no namespace, and then the oldest first.
func (d *directory) allBindings() []api.Binding {
	sorted := func(informer cache.SharedIndexInformer) []api.Binding {
		return slices.SortedFunc(slices.Values(listOf[api.Binding](informer)), func(a, b api.Binding) int {
			return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
		})
	}
	return append(sorted(d.clusterBindings), sorted(d.bindings)...)
}

// secretValue returns nil if the agent's namespace has no such Secret or key.
func (d *directory) secretValue(name, key string) []byte {
	stored, exists, _ := d.secrets.GetStore().GetByKey(d.namespace + "/" + name)
	if !exists {
		return nil
	}
	encoded, _, _ := unstructured.NestedString(stored.(*unstructured.Unstructured).Object, "data", key)
	if value, err := base64.StdEncoding.DecodeString(encoded); err == nil && len(value) > 0 {
		return value
	}
	return nil
}

// managedAPIs returns the names of the definitions that the agent manages, sorted.
func (d *directory) managedAPIs() (names []string) {
	for _, stored := range d.definitions.GetStore().List() {
		if definition := stored.(*metav1.PartialObjectMetadata); definition.Annotations[api.AnnotationConnection] != "" {
			names = append(names, definition.Name)
		}
	}
	slices.Sort(names)
	return names
}

// route says where the instances of an API go.
type route struct {
	// definition is the resourceVersion of the API's definition; empty if there is none.
	definition string
	// isManaged says that the definition exists, and names the connection.
	isManaged bool
	// connection is the definition's. Without a definition, it is that of the first binding.
	connection string
	// bindings list the API and name that Connection.
	bindings []api.Binding
}

func (d *directory) routeOf(name string) (r route) {
	if stored, exists, _ := d.definitions.GetStore().GetByKey(name); exists {
		definition := stored.(*metav1.PartialObjectMetadata)
		r.definition, r.connection = definition.ResourceVersion, definition.Annotations[api.AnnotationConnection]
		r.isManaged = r.connection != ""
	}
	all := d.allBindings()
	for _, binding := range all {
		if binding.DeletionTimestamp != nil || !slices.Contains(binding.Spec.APIs, api.API{Name: name}) || widensUnasked(binding, all) {
			continue
		}
		if r.connection = cmp.Or(r.connection, binding.Spec.ConnectionRef.Name); r.connection == binding.Spec.ConnectionRef.Name {
			r.bindings = append(r.bindings, binding)
		}
	}
	return r
}
