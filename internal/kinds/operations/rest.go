package operations

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

var _ rest.StandardStorage = &REST{}

// REST admits and stores Operations.
type REST struct {
	*genericregistry.Store
	controller *Controller
}

// NewREST serves the Operations of a controller.
func NewREST(controller *Controller) *REST {
	return &REST{Store: controller.Operations.Main, controller: controller}
}

func (r *REST) mutation(dryRun []string) *registry.Mutation {
	return &registry.Mutation{Store: r.Store, Mutate: func(ctx context.Context, object, old *unstructured.Unstructured) error {
		op, err := ownkind.Decode[v1alpha1.Operation](object)
		if err != nil {
			return apierrors.NewBadRequest(err.Error())
		}
		if op.DeletionTimestamp == nil && !slices.Contains(op.Finalizers, v1alpha1.Finalizer) {
			object.SetFinalizers(append(object.GetFinalizers(), v1alpha1.Finalizer))
		}
		if err := r.admit(ctx, op, old); err != nil {
			return err
		}
		// A new Operation may be a copy, with the annotation of a request that is long done.
		if value := op.Annotations[v1alpha1.AnnotationRun]; old != nil && value != "" && value != old.GetAnnotations()[v1alpha1.AnnotationRun] {
			return r.request(ctx, op, old, len(dryRun) > 0)
		}
		return nil
	}}
}

// Create implements rest.Creater.
func (r *REST) Create(ctx context.Context, object runtime.Object, validate rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	return r.mutation(options.DryRun).Create(ctx, registry.AsObject(object), validate, options)
}

// Update implements rest.Updater.
func (r *REST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, updateValidation rest.ValidateObjectUpdateFunc, forceAllowCreate bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	return r.mutation(options.DryRun).Update(ctx, name, info, createValidation, updateValidation, forceAllowCreate, options)
}

// Delete only marks the Operation: its finalizer holds it until its runs are gone. With the policy Orphan, their objects stay.
func (r *REST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	return r.Store.Delete(ctx, name, func(ctx context.Context, object runtime.Object) error {
		if options != nil && options.PropagationPolicy != nil && *options.PropagationPolicy == metav1.DeletePropagationOrphan {
			v1alpha1.Annotate(registry.AsObject(object), v1alpha1.AnnotationOrphanChildren, "true") // the store writes the object that it validates
		}
		if validate == nil {
			return nil
		}
		return validate(ctx, object)
	}, options)
}

// DeleteCollection deletes one by one, as Delete does.
func (r *REST) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, listOptions *metainternalversion.ListOptions) (runtime.Object, error) {
	return registry.DeleteEach(ctx, r, validate, options, listOptions)
}

var requestPath = field.NewPath("metadata", "annotations").Key(v1alpha1.AnnotationRun)

// request creates the run that the annotation asks for. That comes before the annotation is stored, so that no request hides another.
func (r *REST) request(ctx context.Context, op *v1alpha1.Operation, old *unstructured.Unstructured, onlyCheck bool) error {
	value := op.Annotations[v1alpha1.AnnotationRun]
	request, err := parseRequest(value)
	switch {
	case err != nil:
		return invalid(op, field.Invalid(requestPath, value, err.Error()))
	case op.DeletionTimestamp != nil:
		return invalid(op, field.Forbidden(requestPath, "the Operation is being deleted"))
	case op.Generation != old.GetGeneration():
		return invalid(op, field.Forbidden(requestPath, "change the spec first, and ask for a run afterwards"))
	}
	run := newRun(op, op.RequestedRun(value), v1alpha1.TriggerRequest, r.controller.Clock.Now())
	if run.Spec.DryRun = request.DryRun; request.Instance != nil {
		if run.Spec.Instance, err = r.findInstance(ctx, op, *request.Instance); err != nil {
			return err
		}
	}
	others, err := r.controller.runs.of(ctx, op)
	if err != nil {
		return registry.Unavailable("the runs of the Operation can't be read now", err)
	}
	others = slices.DeleteFunc(others, func(other *storedRun) bool {
		return other.Status.State.IsFinished() || other.Spec.Trigger != v1alpha1.TriggerRequest
	})
	if len(others) >= maxUnfinished {
		return apierrors.NewTooManyRequests(fmt.Sprintf("%d requested runs have not finished yet", len(others)), registry.RetryAfterSeconds)
	}
	if onlyCheck {
		return nil
	}
	if err := r.controller.runs.save(ctx, run); err != nil && !apierrors.IsAlreadyExists(err) {
		return registry.Unavailable("the run can't be stored now", err)
	}
	return nil
}

func parseRequest(value string) (request v1alpha1.RunRequest, err error) {
	if strings.HasPrefix(strings.TrimSpace(value), "{") {
		decoder := json.NewDecoder(strings.NewReader(value))
		decoder.DisallowUnknownFields() // a misspelt dryRun must not start a real run
		err = decoder.Decode(&request)
	}
	return request, err
}

// findInstance completes what a request says of an instance.
func (r *REST) findInstance(ctx context.Context, op *v1alpha1.Operation, wanted v1alpha1.RunObject) (*v1alpha1.RunObject, error) {
	reject := func(why string) error { return invalid(op, field.Invalid(requestPath, wanted.Name, why)) }
	served, err := r.controller.served(op)
	if err != nil {
		return nil, reject(err.Error())
	} else if served == nil {
		return nil, reject("the Operation has no spec.for, so it can't run for an instance")
	}
	instances, err := served.Records.List(ctx)
	if err != nil {
		return nil, registry.Unavailable("the instances can't be read now", err)
	}
	var found []v1alpha1.RunObject
	for i := range instances {
		is := instanceOf(&instances[i])
		if is.Name == wanted.Name && fits(wanted.Cluster, is.Cluster) && fits(wanted.Namespace, is.Namespace) && fits(wanted.UID, is.UID) {
			found = append(found, is)
		}
	}
	switch len(found) {
	case 0:
		return nil, reject(fmt.Sprintf("the blueprint %q has no such instance", served.Blueprint()))
	case 1:
		return &found[0], nil
	default:
		return nil, reject(fmt.Sprintf("%d instances have this name, such as %s and %s: name consumer and namespace too", len(found), describe(found[0]), describe(found[1])))
	}
}

// fits says whether a value is the wanted one, if one is wanted.
func fits[T ~string](wanted, is T) bool { return wanted == "" || wanted == is }

func instanceOf(instance *unstructured.Unstructured) v1alpha1.RunObject {
	return v1alpha1.RunObject{
		Cluster: logicalcluster.From(instance).String(), Namespace: instance.GetNamespace(), Name: instance.GetName(), UID: instance.GetUID(),
	}
}

func describe(object v1alpha1.RunObject) string {
	return path.Join(object.Cluster, object.Namespace, object.Name)
}

func invalid(op *v1alpha1.Operation, errs ...*field.Error) error {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("Operation").GroupKind(), op.Name, errs)
}
