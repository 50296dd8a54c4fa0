// Package instance is the REST storage of the kinds that blueprints define. write.go describes the steps of a create and an update.
package instance

import (
	"context"
	"fmt"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/fence"
)

var _ rest.StandardStorage = &REST{}

// REST is the storage of one kind that a blueprint defines. Create and Update also write the children. Reads, watches and deletes
// are those of the generic store.
type REST struct {
	*genericregistry.Store
	kind     *kind.Kind
	config   *Builder
	programs *registry.Programs
	records  *registry.Records
	gate     *registry.Gate
}

// Composer is what a write needs of pkg/compose.
type Composer interface {
	Preflight(ctx context.Context, request compose.Request) (*compose.Result, error)
	Apply(ctx context.Context, request compose.Request, statuses compose.StatusWriter) (*compose.Result, error)
	// IsCurrent and Mark pass a protection on to children without planning.
	IsCurrent(ctx context.Context, request compose.Request) bool
	Mark(ctx context.Context, request compose.Request) error
}

// Bindings is what a write needs of kcp.Bindings.
type Bindings interface {
	// LastingAmong says of each consumer that has a binding whether one of them is not being deleted. unknown are those whose shard
	// doesn't answer. doubtful were not found, but may be on a shard that could not be asked.
	LastingAmong(ctx context.Context, export v1alpha1.ExportKey, consumers sets.Set[logicalcluster.Name]) (holders map[logicalcluster.Name]bool, unknown, doubtful sets.Set[logicalcluster.Name])
}

// Builder makes the storage of composed kinds. Safe for concurrent use; its fields must not be changed once it is used.
type Builder struct {
	// NewStore makes the store of an export's kind.
	NewStore   func(k *kind.Kind, export v1alpha1.ExportKey) (*kind.Store, error)
	Composer   Composer
	Namespaces Namespaces
	// Cache is that of the Composer. May be nil.
	Cache *childcache.Cache
	// NamespaceUID is PlaneNamespaces.UID. May be nil: then namespaces of one name are not told apart.
	NamespaceUID func(ctx context.Context, instance v1alpha1.InstanceKey) (types.UID, error)
	// Quotas of consumers' namespaces; may be nil: then there are none.
	Quotas Quotas
	Locks  *registry.Locks
	// Timeout bounds one write, from waiting for the instance's lock to writing the last child. It must be shorter than the
	// server's own limit for requests, or its errors could not be answered.
	Timeout time.Duration
	Limits  budget.Limits
	// Catalog knows which blueprints are composed of each other. If it is nil, that isn't checked.
	Catalog *registry.Catalog
	// Uses returns who uses an instance. May be nil: then nobody does.
	Uses registry.Uses
	// Orphans returns a consumer's children that no inventory lists. They count against its limits. May be nil.
	Orphans func(export v1alpha1.ExportKey, consumer logicalcluster.Name) []v1alpha1.OrphanSpec
	// Bindings tell whether a default instance is still wanted. May be nil: then each binding lasts.
	Bindings Bindings
	// Owners follows owner references. May be nil.
	Owners Owners
	// Exposed may be nil: then instances have none of the subresources that lead to their Pods.
	Exposed *Exposed
	// Fences make limits, quotas and exact names hold across replicas; nil if there can be no other replica.
	Fences *fence.Fences
	// Reads tells the controller that a request is about to write an instance's children, and which other objects it is about to
	// read. May be nil.
	Reads func(key v1alpha1.InstanceKey, uid types.UID, references []engine.Reference)
	// Composed tells the controller what a request has written, so that it continues from there. The result is nil if the
	// request has left the children to the controller. May be nil.
	Composed func(key v1alpha1.InstanceKey, result *compose.Result, err error)

	names compose.Names

	loading loadingStores
}

// Build creates the storage for the instances of a blueprint. If present is given and has the same schema, its store is kept.
// Otherwise Build opens one, as openStore describes. Requests in progress continue with the earlier storage.
func (b *Builder) Build(ctx context.Context, programs *registry.Programs, present *registry.Served) (*registry.Served, error) {
	program := programs.Current()
	k, err := kind.Of(program)
	if err != nil {
		return nil, fmt.Errorf("kind %s: %w", program.CRD.Spec.Names.Kind, err)
	}
	if present != nil && present.Kind.EqualSchema(k) {
		main := *present.Storage[k.GVR().Resource].(*REST) // as served makes it
		main.programs = programs
		return main.served(), nil
	}
	store, err := b.openStore(ctx, k, program.Export, present != nil)
	if err != nil {
		return nil, err
	}
	main := &REST{
		Store: store.Main, kind: k, config: b, programs: programs, gate: registry.NewGate(),
		records: registry.NewRecords(program.Export, store, b.Locks),
	}
	return main.served(), nil
}

func (r *REST) served() *registry.Served {
	program, resource := r.programs.Current(), r.kind.GVR().Resource
	storage := map[string]rest.Storage{resource: r, resource + "/status": registry.NewStatusREST(r)}
	if r.config.Exposed != nil {
		for _, subresource := range exposedSubresources {
			storage[resource+"/"+subresource] = ExposedREST{Exposed: r.config.Exposed, Main: r}
		}
	}
	return &registry.Served{
		Export: program.Export, Kind: r.kind, Program: program, Programs: r.programs, Records: r.records, Gate: r.gate,
		Storage: storage,
	}
}

// Delete marks the instance as being deleted. krop's finalizer holds it until its children are gone, whatever the propagation
// policy; with Orphan, the children in the consumer's workspace stay, and so does the data on other planes.
func (r *REST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	return r.Store.Delete(ctx, name, r.markDeleting(validate, options, true), options)
}

// markDeleting gives the instance the status of one that is being deleted, and the annotation of its policy. The store writes
// the very object that it validates, together with the time of deletion.
func (r *REST) markDeleting(validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, isNamed bool) rest.ValidateObjectFunc {
	policy := propagationOf(options)
	return func(ctx context.Context, object runtime.Object) error {
		if err := validate(ctx, object); err != nil {
			return err
		}
		instance := registry.AsObject(object)
		if err := r.checkDeletable(ctx, instance, isNamed); err != nil {
			return err
		}
		warnOfCluster(ctx, instance, options)
		isFirst := instance.GetDeletionTimestamp() == nil
		if marked := instance.DeepCopy(); isFirst && compose.MarkDeleting(marked) == nil { // without it, the controller sets the status
			registry.OwnStatus(r.kind, instance, marked)
			instance.Object = marked.Object
		}
		r.markPolicy(ctx, instance, policy)
		return nil
	}
}

// DeleteCollection deletes all matching instances. When a namespace is being deleted, this is the first request that krop gets. So
// krop forgets what it knows about the namespace, and reads it again before it accepts new instances there.
func (r *REST) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, listOptions *metainternalversion.ListOptions) (runtime.Object, error) {
	key, err := registry.KeyIn(ctx, r.programs.Current().Export, "")
	if err != nil {
		return nil, err
	}
	r.config.Namespaces.Forget(key.Export, key.Cluster, key.Namespace)
	return r.Store.DeleteCollection(ctx, r.markDeleting(validate, options, false), options, listOptions)
}
