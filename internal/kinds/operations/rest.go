package operations

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/consumerpaths"
)

// NewREST serves the Operations of a controller.
func NewREST(controller *Controller) *kinds.REST[v1alpha1.Operation] {
	return kinds.NewREST(controller.operations, budget.Operations, func() kinds.Admission[v1alpha1.Operation] { return requests{controller} })
}

// requests decides on users' requests for Operations.
type requests struct{ *Controller }

// Admit implements kinds.Admission.
func (r requests) Admit(ctx context.Context, w *kinds.Write[v1alpha1.Operation]) error {
	op := w.Object
	if w.AddFinalizer(); w.Old == nil { // it may be a copy, with the annotation of a request that is long done
		return r.admitSpec(ctx, w, nil)
	}
	old, err := v1alpha1.Decode[v1alpha1.Operation](w.Old)
	if err != nil {
		return err
	}
	// It must be possible to suspend an Operation whose blueprint is gone.
	if old.Spec.Suspend = op.Spec.Suspend; !equality.Semantic.DeepEqual(op.Spec, old.Spec) {
		if err := r.admitSpec(ctx, w, old); err != nil {
			return err
		}
	}
	if hasTrigger(old) != hasTrigger(op) { // no follower may have seen the trigger
		op.Status.TriggerRemoved = hasTrigger(old)
		if err := kinds.CopyStatus(w.Raw, op); err != nil {
			return err
		}
	}
	if value := op.Annotations[v1alpha1.AnnotationRun]; value != "" && value != old.Annotations[v1alpha1.AnnotationRun] {
		return r.request(ctx, op, old, w.DryRun)
	}
	return nil
}

// admitSpec stores the exemptions with the spec, so that no edit adds to them. old is nil for a create.
func (r requests) admitSpec(ctx context.Context, w *kinds.Write[v1alpha1.Operation], old *v1alpha1.Operation) error {
	w.Object.Status.HostExemptions = &v1alpha1.HostExemptions{}
	if old != nil {
		w.Object.Status.HostExemptions = new(v1alpha1.HostExemptions(exemptionsOf(old)))
	}
	if err := r.admit(ctx, w.Object, old); err != nil {
		return err
	}
	return kinds.CopyStatus(w.Raw, w.Object)
}

// AdmitDeletion implements kinds.Admission. The finalizer holds the Operation until its runs are gone. With the policy Orphan, their
// objects stay.
func (requests) AdmitDeletion(_ context.Context, d *kinds.Deletion[v1alpha1.Operation]) error {
	d.StoreCascade()
	return nil
}

var requestPath = field.NewPath("metadata", "annotations").Key(v1alpha1.AnnotationRun)

// request creates the run that the annotation asks for. That comes before the annotation is stored, so that no request hides another.
func (r requests) request(ctx context.Context, op, old *v1alpha1.Operation, onlyCheck bool) error {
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
	run := newRun(op, op.RequestedRun(value), v1alpha1.TriggerRequest, r.Clock.Now())
	if run.Spec.DryRun = request.DryRun; request.Instance != nil {
		if run.Spec.Instance, err = r.findInstance(ctx, op, *request.Instance); err != nil {
			return err
		}
	}
	others, err := r.runs.of(ctx, op)
	if err != nil {
		return registry.Unavailable("the runs of the Operation can't be read now", err)
	}
	others = slices.DeleteFunc(others, func(other *storedRun) bool {
		return other.Status.State.IsFinished() || other.Spec.Trigger != v1alpha1.TriggerRequest
	})
	if err := r.Limits.Check(budget.UnfinishedRuns, len(others)+1); err != nil {
		return registry.Refused(err)
	}
	if onlyCheck {
		return nil
	}
	if err := r.runs.save(ctx, run); err != nil && !apierrors.IsAlreadyExists(err) {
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
func (r requests) findInstance(ctx context.Context, op *v1alpha1.Operation, wanted v1alpha1.RunObject) (*v1alpha1.RunObject, error) {
	reject := func(why string) error { return invalid(op, field.Invalid(requestPath, wanted.Name, why)) }
	served, err := r.served(op)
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
		if is := instanceOf(&instances[i], r.Paths); isRequested(is, wanted) {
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

// isRequested takes the path of a workspace for its id, as kcp does.
func isRequested(is, wanted v1alpha1.RunObject) bool {
	isInCluster := operationplan.Fits(wanted.Cluster, is.Cluster) || wanted.Cluster == is.Workspace
	if !isInCluster || !operationplan.Fits(wanted.Workspace, is.Workspace) {
		return false
	}
	return is.Name == wanted.Name && operationplan.Fits(wanted.Namespace, is.Namespace) && operationplan.Fits(wanted.UID, is.UID)
}

func instanceOf(instance *unstructured.Unstructured, paths *consumerpaths.Directory) v1alpha1.RunObject {
	cluster := logicalcluster.From(instance)
	return v1alpha1.RunObject{
		Cluster: cluster.String(), Workspace: paths.Of(cluster).String(), Namespace: instance.GetNamespace(), Name: instance.GetName(), UID: instance.GetUID(),
	}
}

func describe(object v1alpha1.RunObject) string {
	return path.Join(cmp.Or(object.Workspace, object.Cluster), object.Namespace, object.Name)
}

func invalid(op *v1alpha1.Operation, errs ...*field.Error) error {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind(kindName).GroupKind(), op.Name, errs)
}
