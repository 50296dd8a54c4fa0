package packages

import (
	"context"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

var _ rest.StandardStorage = &REST{}

// REST admits and stores Packages.
type REST struct {
	*genericregistry.Store
	controller *Controller
	// workspaces has a lock for each, so that one request at a time chooses its versions.
	workspaces registry.Locks
}

// NewREST serves the Packages that a controller installs.
func NewREST(controller *Controller, store *kind.Store) *REST {
	return &REST{Store: store.Main, controller: controller}
}

// Create implements rest.Creater.
func (r *REST) Create(ctx context.Context, object runtime.Object, validate rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	w := &write{REST: r, isDryRun: dryrun.IsDryRun(options.DryRun)}
	stored, err := (&registry.Mutation{Store: r.Store, Mutate: w.admit}).Create(ctx, registry.AsObject(object), validate, options)
	return w.finish(ctx, stored, err)
}

// Update implements rest.Updater.
func (r *REST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, updateValidation rest.ValidateObjectUpdateFunc, forceAllowCreate bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	w := &write{REST: r, isDryRun: dryrun.IsDryRun(options.DryRun)}
	stored, created, err := (&registry.Mutation{Store: r.Store, Mutate: w.admit}).Update(ctx, name, info, createValidation, updateValidation, forceAllowCreate, options)
	stored, err = w.finish(ctx, stored, err)
	return stored, created, err
}

// Delete warns of each object that will stay. With the policy Orphan, all do.
func (r *REST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	return r.Store.Delete(ctx, name, func(ctx context.Context, object runtime.Object) error {
		if validate != nil {
			if err := validate(ctx, object); err != nil {
				return err
			}
		}
		stored := registry.AsObject(object) // the store writes the very object that it validates
		if policy := options.PropagationPolicy; policy != nil && *policy == metav1.DeletePropagationOrphan {
			v1alpha1.Annotate(stored, v1alpha1.AnnotationOrphanChildren, "true")
		}
		if !keepsObjects(stored) && r.warnOfKept(ctx, stored) != nil {
			warning.AddWarning(ctx, "", "krop can't tell now which objects stay; it removes none that is in use")
		}
		return nil
	}, options)
}

// DeleteCollection deletes one by one, as Delete does.
func (r *REST) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, listOptions *metainternalversion.ListOptions) (runtime.Object, error) {
	return registry.DeleteEach(ctx, r, validate, options, listOptions)
}

func keepsObjects(p metav1.Object) bool {
	return p.GetAnnotations()[v1alpha1.AnnotationOrphanChildren] == "true"
}

func (r *REST) warnOfKept(ctx context.Context, stored *unstructured.Unstructured) error {
	budget.ReleaseCPUSlot(ctx)
	p, err := ownkind.Decode[v1alpha1.Package](stored)
	if err != nil {
		return err
	}
	all, err := r.controller.packagesIn(ctx, logicalcluster.From(p))
	if err != nil {
		return err
	}
	in, err := r.controller.compare(ctx, p, all, nil)
	if err != nil {
		return err
	}
	_, staying, err := in.sortLeftovers(ctx)
	for _, row := range p.Status.Objects {
		if key := keyOfRow(row); in.live[key] != nil && in.claimant(key) != nil {
			staying = append(staying, kept(row, titleOf(in.claimant(key))+" needs it"))
		}
	}
	for _, row := range staying {
		warning.AddWarning(ctx, "", fmt.Sprintf("%s stays: %s", keyOfRow(row), row.Message))
	}
	return err
}
