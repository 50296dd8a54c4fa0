package operations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/lending"
)

const managerPrefix = lending.OperationManagerPrefix

func describeWrite(write v1alpha1.RunWrite) string {
	return fmt.Sprintf("%s %q (%s)", write.Kind, path.Join(write.Namespace, write.Name), strings.TrimSpace(string(write.Target)+" "+write.Host))
}

// writeAll makes the writes that are left, or their dry runs.
func (a *attempt) writeAll(ctx context.Context, dryRun bool) error {
	for i, object := range a.objects {
		write := &a.run.Status.Writes[i]
		if write.Written {
			continue
		}
		if _, isShort := shortTTL(*write, object); isShort {
			object = withTTL(object, int64(awaitedTTL.Seconds()))
		}
		uid, err := a.write(ctx, write, object, dryRun)
		switch {
		case dryRun && apierrors.IsNotFound(err) && a.createsNamespaceOf(*write):
		case err != nil:
			return fmt.Errorf("%s: %w", describeWrite(*write), withoutValues(object, err))
		case !dryRun:
			write.UID, write.Written = uid, true
		}
	}
	return nil
}

func (a *attempt) createsNamespaceOf(inner v1alpha1.RunWrite) bool {
	return slices.ContainsFunc(a.run.Status.Writes, func(outer v1alpha1.RunWrite) bool {
		return !outer.Written && outer.Host == inner.Host && slices.Contains(fate.Containers(operationplan.ObjectKeyOf(inner)), operationplan.ObjectKeyOf(outer))
	})
}

// withoutValues drops a server's words about a Secret, which may quote it. Missing rights and namespaces are reported before it is read.
func withoutValues(object *unstructured.Unstructured, err error) error {
	var answer apierrors.APIStatus
	if _, isDenied := plane.DeniedBy(err); object.GroupVersionKind() != operationspec.SecretKind || isDenied || apierrors.IsNotFound(err) || !errors.As(err, &answer) {
		return err
	}
	status := answer.Status()
	text := fmt.Sprintf("the server has answered %d %s", status.Code, status.Reason)
	if status.Details != nil && len(status.Details.Causes) > 0 && status.Details.Causes[0].Field != "" {
		text += " for " + status.Details.Causes[0].Field
	}
	return errors.New(text)
}

// write can be repeated: an earlier process may have made it without storing that.
func (a *attempt) write(ctx context.Context, write *v1alpha1.RunWrite, object *unstructured.Unstructured, dryRun bool) (types.UID, error) {
	at := placeOf(a.run.OperationRun, *write)
	on, err := a.guardedPlane(ctx, at, a.exemptions())
	if err != nil {
		return "", err
	}
	options := plane.WriteOptions{FieldManager: managerOf(a.op.UID, object), DryRun: dryRun, Strict: true}
	uid := write.UID
	if write.Action != v1alpha1.WritePatch {
		created, err := on.Create(ctx, at.Resource, object, options)
		if err == nil {
			write.Action = v1alpha1.WriteCreate
			return created.GetUID(), nil
		} else if !apierrors.IsAlreadyExists(err) {
			return "", err
		}
		live, err := on.Get(ctx, objectAt(at, write.Namespace, write.Name))
		switch {
		case err != nil:
			return "", err
		case !a.plan.Owns(live):
			return "", a.whyTaken(live)
		case live.GetLabels()[v1alpha1.LabelRun] == a.run.Name && live.GetAnnotations()[v1alpha1.AnnotationRunWrite] == object.GetAnnotations()[v1alpha1.AnnotationRunWrite]:
			return live.GetUID(), nil
		case live.GetDeletionTimestamp() != nil:
			return "", errors.New("it is being deleted, and can be created again when it is gone. Check its finalizers")
		case at.Kind == operationspec.JobKind || at.Kind == operationspec.PodKind:
			return "", errors.New("an earlier run has used this name. Use another one, or none")
		}
		write.Action, uid = v1alpha1.WriteUpdate, live.GetUID()
	}
	// With only a UID, Apply takes over nobody's fields, and no change of the status gets in its way.
	same := &unstructured.Unstructured{}
	same.SetUID(uid)
	after, err := on.Apply(ctx, at.Resource, object, same, options)
	if err == nil && dryRun {
		err = a.checkLasts(ctx, *write, object, after)
	}
	return uid, err
}

func (a *attempt) whyTaken(live *unstructured.Unstructured) error {
	switch {
	case operationplan.IsChild(live):
		return errors.New("it exists, and belongs to an instance. Use another name")
	case a.plan.Instance != nil && live.GetAnnotations()[v1alpha1.AnnotationRunOwner] != "":
		return errors.New("a run of another Operation or instance has created it. Use a name that is unique to this Operation and instance, such as one with the instance's UID")
	default:
		return errors.New("it exists, and is neither the instance, nor its child, nor an earlier run's. Use another name, or add it to spec.reads to change it")
	}
}

// managerOf is the same for objects with the same fields. An apply removes what its manager has set before, and a run must not remove
// what an earlier one has set. A manager for each run, as in Crossplane, would let managedFields grow without end.
func managerOf(op types.UID, object *unstructured.Unstructured) string {
	var shape strings.Builder
	writeShape(&shape, object.Object)
	return managerPrefix + operationplan.ShortHash(string(op), shape.String())
}

func writeShape(to *strings.Builder, value any) {
	switch typed := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(typed)) {
			fmt.Fprintf(to, "%q{", key)
			writeShape(to, typed[key])
			to.WriteByte('}')
		}
	case []any:
		for _, element := range typed {
			if fields, isObject := element.(map[string]any); isObject {
				fmt.Fprintf(to, "[%v]", fields["name"]) // the key of most lists
				writeShape(to, fields)
			}
		}
	}
}

// lookAt reads an object that a run has listed.
func (c *Controller) lookAt(ctx context.Context, run *v1alpha1.OperationRun, write v1alpha1.RunWrite) (plane.Plane, *unstructured.Unstructured, error) {
	at := placeOf(run, write)
	on, err := c.planeOf(ctx, at)
	if err != nil {
		return nil, nil, err
	}
	live, err := on.Get(ctx, objectAt(at, write.Namespace, write.Name))
	return on, live, err
}
