package blueprint

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// serve uses the program for all new requests and for the controller. Which instances get its revision, the rollout says. Requests in
// progress continue with the earlier program.
func (r *REST) serve(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, program *engine.Program) (*registry.Served, error) {
	if owner := r.Catalog.Expect(program.Export, program.Blueprint); owner != program.Blueprint {
		return nil, ownedBy(owner, program)
	}
	served, err := r.storageFor(ctx, program)
	if err != nil {
		return nil, fmt.Errorf("serving %s: %w", program.Export.Name, err)
	}
	served.Programs.SetRollout(rolloutOf(blueprint))
	r.Catalog.Set(served)
	return served, r.Controller.Serve(program.Export, served.Programs, served.Records)
}

// storageFor returns storage for the program's instances. It keeps the present store if the schema is the same.
func (r *REST) storageFor(ctx context.Context, program *engine.Program) (*registry.Served, error) {
	last, programs := r.Catalog.Storage(program.Export), r.programs(program)
	present := last
	switch {
	case last == nil:
	case last.TeardownOnly:
		present = nil
	case last.Program == program:
		return last, nil
	default:
		programs = last.Programs.With(program)
	}
	built, err := r.Instances.Build(ctx, programs, present)
	if err == nil && last != nil && built.Records != last.Records {
		last.DestroyLater()
	}
	return built, err
}

func (r *REST) programs(current *engine.Program) *registry.Programs {
	blueprint := v1alpha1.InstanceKey{Cluster: current.Export.Cluster, Name: current.Blueprint}
	return registry.NewPrograms(current, r.Consumers, revisionsOf{rest: r, export: current.Export, blueprint: blueprint})
}

// revisionsOf are the stored revisions of one blueprint.
type revisionsOf struct {
	rest      *REST
	export    v1alpha1.ExportKey
	blueprint v1alpha1.InstanceKey
}

// Load implements registry.Revisions.
func (r revisionsOf) Load(ctx context.Context, number int64) (*engine.Program, error) {
	revisions, err := r.rest.Revisions.List(ctx, r.blueprint)
	if err != nil {
		return nil, err
	}
	for _, revision := range revisions {
		if revision.Spec.Revision == number || number == 0 {
			return r.rest.compileRevision(ctx, revision)
		}
	}
	return nil, nil
}

// Choosable implements registry.Revisions.
func (r revisionsOf) Choosable(ctx context.Context) (numbers []int64, err error) {
	revisions, err := r.rest.Revisions.List(ctx, r.blueprint)
	if err != nil {
		return nil, err
	}
	used := sets.New[int64]()
	if served := r.rest.Catalog.Storage(r.export); served != nil {
		instances, err := served.Records.List(ctx)
		if err != nil {
			return nil, fmt.Errorf("reading the instances: %w", err)
		}
		used = needsOf(instances).revisions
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
func (r *REST) compileRevision(ctx context.Context, revision *v1alpha1.GraphRevision) (*engine.Program, error) {
	kinds, err := r.Revisions.Kinds(ctx, revision)
	if err != nil {
		return nil, err
	}
	return r.Compiler.CompileRevision(ctx, revision, kinds, !r.Catalog.Synced())
}

// ownedBy returns a Conflict for a program whose export belongs to another blueprint, or is krop's own.
func ownedBy(owner string, program *engine.Program) error {
	cause := fmt.Errorf("APIExport %s of this workspace is published by blueprint %q", program.Export.Name, owner)
	if owner == "" {
		cause = fmt.Errorf("APIExport %s of this workspace is krop's own", program.Export.Name)
	}
	return apierrors.NewConflict(v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions").GroupResource(), program.Blueprint, cause)
}

// forget stops serving a blueprint that is no longer stored. Whoever deleted it has unpublished it.
func (r *REST) forget(blueprint v1alpha1.InstanceKey) {
	for export, owner := range r.Catalog.ExportsIn(blueprint.Cluster) {
		if owner == blueprint.Name {
			r.stop(export)
		}
	}
}

func (r *REST) stop(export v1alpha1.ExportKey) {
	storage := r.Catalog.Storage(export)
	r.Controller.Stop(export)
	r.Catalog.Remove(export)
	if storage != nil {
		storage.DestroyLater()
	}
}

// owns says whether the instances of the blueprint's export belong to the blueprint, and not to another one that publishes the
// same kind.
func (r *REST) owns(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (bool, error) {
	export := exportOf(blueprint)
	if export.Name == "" {
		return false, nil // it was never served
	}
	if owner, known := r.Catalog.OwnerOf(export); known {
		return owner == blueprint.Name, nil
	}
	if wasPublished(blueprint) {
		return true, nil
	}
	err := r.Publisher.CheckOwner(ctx, export, blueprint.Name)
	if apierrors.IsConflict(err) {
		return false, nil
	}
	return err == nil, err
}

// storageOf has the instances of the blueprint; nil if it owns none. If the blueprint isn't served, since it doesn't compile, it is
// storage that only knows what is needed to delete instances.
func (r *REST) storageOf(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (*registry.Served, error) {
	if owns, err := r.owns(ctx, blueprint); err != nil || !owns {
		return nil, err
	}
	if present := r.Catalog.Storage(exportOf(blueprint)); present != nil {
		return present, nil
	}
	built, err := r.Instances.Build(ctx, r.programs(teardownProgram(blueprint)), nil)
	if err == nil {
		built.TeardownOnly = true
		r.Catalog.Set(built)
	}
	return built, err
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
