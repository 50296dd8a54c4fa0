package blueprint

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// stores reads what is stored of blueprints: themselves, their revisions and their instances. REST and Reconciler share it.
type stores struct {
	Config
	records *registry.Records
}

func (s *stores) get(ctx context.Context, key v1alpha1.InstanceKey) (*v1alpha1.ResourceGraphDefinition, error) {
	stored, err := s.records.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	return decode(stored)
}

// cached reads a blueprint from the watch cache. It may be outdated.
func (s *stores) cached(key v1alpha1.InstanceKey) (*v1alpha1.ResourceGraphDefinition, error) {
	ctx := genericapirequest.WithNamespace(etcd.WithCluster(context.Background(), key.Cluster), "")
	stored, err := s.Blueprints.Main.Get(ctx, key.Name, &metav1.GetOptions{ResourceVersion: "0"})
	if err != nil {
		return nil, err
	}
	return decode(registry.AsObject(stored))
}

func (s *stores) keyOf(blueprint *v1alpha1.ResourceGraphDefinition) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Export: s.Export, Cluster: logicalcluster.From(blueprint), Name: blueprint.Name}
}

// storageOf has the instances of the blueprint; nil if it owns none. If the blueprint isn't served, since it doesn't compile, it is
// storage that only knows what is needed to delete instances.
func (s *stores) storageOf(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (*registry.Served, error) {
	if owns, err := s.owns(ctx, blueprint); err != nil || !owns {
		return nil, err
	}
	if present := s.Catalog.Storage(exportOf(blueprint)); present != nil {
		return present, nil
	}
	built, err := s.Instances.Build(ctx, s.programs(teardownProgram(blueprint)), nil)
	if err == nil {
		built.TeardownOnly = true
		s.Catalog.Set(built)
	}
	return built, err
}

// instancesOf are the instances of a stored blueprint, whether or not it is served, or compiles.
func (s *stores) instancesOf(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (instances []unstructured.Unstructured, err error) {
	served, err := s.storageOf(ctx, blueprint)
	if err == nil && served != nil {
		instances, err = served.Records.List(ctx)
	}
	if err != nil {
		return nil, registry.Unavailable("the instances of the blueprint can't be counted", err)
	}
	return instances, nil
}

// owns says whether the instances of the blueprint's export belong to the blueprint, and not to another one that publishes the
// same kind.
func (s *stores) owns(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (bool, error) {
	export := exportOf(blueprint)
	if export.Name == "" {
		return false, nil // it was never served
	}
	if owner, known := s.Catalog.OwnerOf(export); known {
		return owner == blueprint.Name, nil
	}
	if wasPublished(blueprint) {
		return true, nil
	}
	err := s.Publisher.CheckOwner(ctx, export, blueprint.Name)
	if apierrors.IsConflict(err) {
		return false, nil
	}
	return err == nil, err
}

// teardownProgram returns a program for a blueprint that no longer compiles, for example because its workspace is gone. Its schema
// accepts everything. krop can read the instances with it, and delete the children in their inventories.
func teardownProgram(blueprint *v1alpha1.ResourceGraphDefinition) *engine.Program {
	spec := engine.Defaulted(blueprint.Spec)
	plural, _, _ := strings.Cut(blueprint.Status.ExportedAPI, ".")
	crd := &apiextensionsv1.CustomResourceDefinition{Spec: apiextensionsv1.CustomResourceDefinitionSpec{
		Group: spec.Schema.Group,
		Scope: apiextensionsv1.ResourceScope(spec.Schema.Scope),
		Names: apiextensionsv1.CustomResourceDefinitionNames{
			Plural: plural, Singular: strings.ToLower(spec.Schema.Kind), Kind: spec.Schema.Kind, ListKind: spec.Schema.Kind + "List",
		},
		Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
			Name: spec.Schema.APIVersion, Served: true, Storage: true,
			Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{
				Type: "object", XPreserveUnknownFields: ptr.To(true),
			}},
			Subresources: &apiextensionsv1.CustomResourceSubresources{Status: &apiextensionsv1.CustomResourceSubresourceStatus{}},
		}},
	}}
	crd.Name = blueprint.Status.ExportedAPI
	return &engine.Program{Blueprint: blueprint.Name, Export: exportOf(blueprint), SpecHash: engine.SpecHash(blueprint.Spec), CRD: crd, TeardownOnly: true}
}

func (s *stores) programs(current *engine.Program) *registry.Programs {
	blueprint := v1alpha1.InstanceKey{Cluster: current.Export.Cluster, Name: current.Blueprint}
	return registry.NewPrograms(current, s.Consumers, revisionsOf{stores: s, export: current.Export, blueprint: blueprint})
}

// revisionsOf are the stored revisions of one blueprint.
type revisionsOf struct {
	stores    *stores
	export    v1alpha1.ExportKey
	blueprint v1alpha1.InstanceKey
}

// Load implements registry.Revisions.
func (r revisionsOf) Load(ctx context.Context, number int64) (*engine.Program, error) {
	revisions, err := r.stores.Revisions.List(ctx, r.blueprint)
	if err != nil {
		return nil, err
	}
	for _, revision := range revisions {
		if revision.Spec.Revision == number || number == 0 {
			return r.stores.compileRevision(ctx, revision)
		}
	}
	return nil, nil
}

// Choosable implements registry.Revisions.
func (r revisionsOf) Choosable(ctx context.Context) (numbers []int64, err error) {
	revisions, err := r.stores.Revisions.List(ctx, r.blueprint)
	if err != nil {
		return nil, err
	}
	used := sets.New[int64]()
	if served := r.stores.Catalog.Storage(r.export); served != nil {
		instances, err := served.Records.List(ctx)
		if err != nil {
			return nil, fmt.Errorf("reading the instances: %w", err)
		}
		used = needsOf(summariesOf(instances)).revisions
	}
	old := beyond(historyLimit, revisions, used)
	for _, revision := range revisions {
		if !slices.Contains(old, revision) {
			numbers = append(numbers, revision.Spec.Revision)
		}
	}
	return numbers, nil
}

// compileRevision compiles a revision from what is stored. It asks no plane. While krop starts, that is urgent: it is not ready
// before all blueprints are loaded.
func (s *stores) compileRevision(ctx context.Context, revision *v1alpha1.GraphRevision) (*engine.Program, error) {
	kinds, err := s.Revisions.Kinds(ctx, revision)
	if err != nil {
		return nil, err
	}
	return s.Compiler.CompileRevision(ctx, revision, kinds, !s.Catalog.Synced())
}
