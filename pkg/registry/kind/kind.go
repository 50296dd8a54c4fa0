// Package kind serves one kind that is defined at runtime, as kube-apiserver does for a CustomResourceDefinition: schema, decoding,
// defaulting, validation, table columns, OpenAPI, request scopes and storage. The definition isn't stored anywhere. The package
// uses what apiextensions-apiserver exports, which does not include decoding, pruning and defaulting of unstructured objects.
//
// There are two differences to kube-apiserver. All versions of a kind share one store and one watch cache, which have objects in the
// stored version; versions.go converts them in the request. And users can't write metadata that belongs to kcp or krop (see Reserved).
package kind

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/install"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apiextensions-apiserver/pkg/controller/openapi/builder"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/kube-openapi/pkg/spec3"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// Kind is a served kind in one of its versions. Immutable, safe for concurrent use.
type Kind struct {
	crd     *apiextensionsv1.CustomResourceDefinition
	version *apiextensionsv1.CustomResourceDefinitionVersion // in crd
	all     *versions                                        // of the kind, with this one

	parameters *runtime.Scheme // of requests
	schema     *structural
	strategy   strategy // of everything but status
	status     strategy // of status
	// statusValidator validates status alone; nil if the schema has none.
	statusValidator validation.SchemaValidator
	storage         runtime.Codec       // of what is in etcd
	columns         rest.TableConvertor // what kubectl get prints
	scope           *handlers.RequestScope
	scaleScope      *handlers.RequestScope // nil if the version has no scale
}

// definitions knows CustomResourceDefinition and its internal version.
var definitions = func() *runtime.Scheme {
	scheme := runtime.NewScheme()
	install.Install(scheme)
	return scheme
}()

// New makes a kind from a definition, which it doesn't change, and returns it in the version that is stored: the first one of the
// definition. All versions have a status subresource, and kube-apiserver would accept the definition: it is one of krop's manifests,
// or the compiler has made and validated it. All versions have the same fields.
func New(definition *apiextensionsv1.CustomResourceDefinition) (*Kind, error) {
	return build(definition, nil)
}

// Of is New for the kind of a program, whose versions may have different fields.
func Of(program *engine.Program) (*Kind, error) { return build(program.CRD, program.Conversion) }

func build(definition *apiextensionsv1.CustomResourceDefinition, conversion engine.Conversion) (*Kind, error) {
	crd := new(*definition) // what it refers to is shared, and only read
	definitions.Default(crd)
	crd.Status = apiextensionsv1.CustomResourceDefinitionStatus{AcceptedNames: crd.Spec.Names}
	all := &versions{conversion: conversion}
	all.types = sync.OnceValues(all.buildTypes)
	for i := range crd.Spec.Versions {
		k := &Kind{crd: crd, version: &crd.Spec.Versions[i], all: all}
		k.parameters = newParameters(k.GVK().GroupVersion())
		all.kinds = append(all.kinds, k)
	}
	for _, step := range []func(*Kind) error{(*Kind).buildSchema, (*Kind).buildStrategies, (*Kind).buildColumns, (*Kind).buildScopes, (*Kind).buildScaleScope} {
		for _, k := range all.kinds {
			if err := step(k); err != nil {
				return nil, fmt.Errorf("kind %s of %s: %w", crd.Spec.Names.Kind, crd.Name, err)
			}
		}
	}
	return all.kinds[0], nil
}

// GVR is the group, version and plural name.
func (k *Kind) GVR() schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: k.crd.Spec.Group, Version: k.version.Name, Resource: k.crd.Spec.Names.Plural}
}

// GVK is the group, version and kind of one object.
func (k *Kind) GVK() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: k.crd.Spec.Group, Version: k.version.Name, Kind: k.crd.Spec.Names.Kind}
}

// ListGVK is the group, version and kind of a list.
func (k *Kind) ListGVK() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: k.crd.Spec.Group, Version: k.version.Name, Kind: k.crd.Spec.Names.ListKind}
}

// Names are all names, defaults filled in.
func (k *Kind) Names() apiextensionsv1.CustomResourceDefinitionNames {
	return *k.crd.Spec.Names.DeepCopy()
}

// Namespaced says whether objects live in namespaces.
func (k *Kind) Namespaced() bool { return k.crd.Spec.Scope == apiextensionsv1.NamespaceScoped }

// OpenAPIV3 describes the kind's paths and schemas, as a cluster with the CustomResourceDefinition would. It is made anew each time,
// since it is large, and few kinds are ever asked for it.
func (k *Kind) OpenAPIV3() (*spec3.OpenAPI, error) {
	openAPI, err := builder.BuildOpenAPIV3(k.crd, k.version.Name, builder.Options{})
	if err != nil {
		return nil, fmt.Errorf("building OpenAPI of %s: %w", k.crd.Name, err)
	}
	return openAPI, nil
}

// Scope is what k8s.io/apiserver's handlers need to serve the kind. It is shared: copy the struct to
// set Authorizer, which decides whether an apply may create what isn't there. Until it is set, that
// is denied.
func (k *Kind) Scope() *handlers.RequestScope { return k.scope }

// EqualSchema says whether other serves the same: if so, stores and scopes need not be rebuilt.
func (k *Kind) EqualSchema(other *Kind) bool {
	return other != nil && k.crd.Name == other.crd.Name && apiequality.Semantic.DeepEqual(k.crd.Spec, other.crd.Spec) &&
		k.all.hash() == other.all.hash()
}

// readyPollInterval is how often WaitReady checks. A cache of no objects is ready within milliseconds, and a start waits for hundreds.
const readyPollInterval = time.Millisecond

// StoreOptions say where objects of a kind are stored, and what users may write.
type StoreOptions struct {
	// Backend is shared by all kinds.
	Backend *etcd.Backend
	// ExportCluster is the logical cluster of the provider's workspace.
	ExportCluster logicalcluster.Name
	// Allowed are the reserved labels, annotations and finalizers that users may write all the same.
	Allowed []string
	// ClaimLabels may be nil: then no export sees the objects through a claim.
	ClaimLabels ClaimLabels
}

// Store keeps the objects of one kind. Requests must carry their logical cluster
// (etcd.WithCluster) and namespace in their context.
//
// Objects that Main returns from a list, or from a get with a resourceVersion, share memory with the
// watch cache: copy them before changing anything. So do those of a watch that serves an API request;
// other watches yield copies.
type Store struct {
	// Kind that is stored.
	Kind *Kind
	// Main is for users, who can't write status or reserved metadata, and under WithInternal for krop,
	// which can write reserved metadata.
	Main *genericregistry.Store
	// Status writes status and nothing else.
	Status *genericregistry.Store

	claimLabels ClaimLabels
	watches     *clientWatches
}

// NewStore opens the storage of a kind and starts its watch cache. Several stores may be open on the
// same objects, of one process and of several; that is how a schema is swapped.
func NewStore(k *Kind, options StoreOptions) (*Store, error) {
	if options.Backend == nil {
		return nil, errors.New("a store needs a backend")
	}
	resource := etcd.Keys{
		ExportCluster: options.ExportCluster,
		GroupResource: k.GVR().GroupResource(),
		Namespaced:    k.Namespaced(),
	}
	restOptions, err := options.Backend.RESTOptions(resource, k.storage)
	if err != nil {
		return nil, fmt.Errorf("storage of %s: %w", resource.GroupResource, err)
	}
	main := k.store(resource, k.strategy.with(options))
	if err := main.CompleteWithOptions(&generic.StoreOptions{RESTOptions: restOptions, AttrFunc: k.strategy.GetAttrs}); err != nil {
		return nil, fmt.Errorf("storage of %s: %w", resource.GroupResource, err)
	}
	watches := newClientWatches(main.Storage.Storage)
	main.Storage.Storage = watches
	status := *main
	status.UpdateStrategy = k.status.with(options)
	return &Store{Kind: k, Main: main, Status: &status, claimLabels: options.ClaimLabels, watches: watches}, nil
}

func (k *Kind) store(resource etcd.Keys, with strategy) *genericregistry.Store {
	return &genericregistry.Store{
		// The type in a new object tells the decoder what to convert to.
		NewFunc: func() runtime.Object {
			object := &unstructured.Unstructured{}
			object.SetGroupVersionKind(k.GVK())
			return object
		},
		NewListFunc: func() runtime.Object {
			list := &unstructured.UnstructuredList{}
			list.SetGroupVersionKind(k.ListGVK())
			return list
		},
		KeyRootFunc:               resource.Root,
		KeyFunc:                   resource.Key,
		PredicateFunc:             with.MatchCustomResourceDefinitionStorage,
		DefaultQualifiedResource:  resource.GroupResource,
		SingularQualifiedResource: schema.GroupResource{Group: resource.Group, Resource: k.crd.Spec.Names.Singular},
		CreateStrategy:            with,
		UpdateStrategy:            with,
		DeleteStrategy:            with,
		TableConvertor:            k.columns,
	}
}

// UpdateStatus stores the status of next, and nothing else of it. stored is the object as it was last read or written, which next was
// made from. It isn't read again: if somebody has changed it since, the update fails with a Conflict.
func (s *Store) UpdateStatus(ctx context.Context, stored, next *unstructured.Unstructured) (runtime.Object, error) {
	store := *s.Status
	store.Storage.Storage = knownStorage{store.Storage.Storage, stored.DeepCopy()} // the update changes it for a moment
	updated, _, err := store.Update(ctx, next.GetName(), rest.DefaultUpdatedObjectInfo(next), nil, nil, false, &metav1.UpdateOptions{})
	return updated, err
}

// knownStorage begins updates with an object that the caller knows. The generic store can't be told of one.
type knownStorage struct {
	storage.Interface
	object runtime.Object
}

// GuaranteedUpdate implements storage.Interface.
func (s knownStorage) GuaranteedUpdate(ctx context.Context, key string, destination runtime.Object, ignoreNotFound bool,
	preconditions *storage.Preconditions, tryUpdate storage.UpdateFunc, _ runtime.Object,
) error {
	return s.Interface.GuaranteedUpdate(ctx, key, destination, ignoreNotFound, preconditions, tryUpdate, s.object)
}

// WaitReady waits until the watch cache has read all objects. Before that, lists and watches are
// answered with 503 and Retry-After.
func (s *Store) WaitReady(ctx context.Context) error {
	var last error
	err := wait.PollUntilContextCancel(ctx, readyPollInterval, true, func(context.Context) (bool, error) {
		last = s.Main.ReadinessCheck()
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("the watch cache of %s isn't ready: %w", s.Kind.GVR().GroupResource(), errors.Join(err, last))
	}
	return nil
}

// Destroy stops the watch cache. Open watches end, and clients resume them elsewhere. What is stored stays.
func (s *Store) Destroy() { s.Main.Destroy() }
