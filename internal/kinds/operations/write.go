package operations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	managerPrefix = "krop-operation-"
	// A run looks at its Jobs often at first, since many take a second.
	firstJobPause, maxJobPause = 250 * time.Millisecond, 10 * time.Second
)

var errTaken = errors.New("it exists, and is neither the instance, nor its child, nor an earlier run's. Use another name, or none")

func describeWrite(write v1alpha1.RunWrite) string {
	return fmt.Sprintf("%s %q (%s)", write.Kind, path.Join(write.Namespace, write.Name), write.Target)
}

// writeAll makes the writes that are left, or their dry runs.
func (a *attempt) writeAll(ctx context.Context, objects []*unstructured.Unstructured, dryRun bool) error {
	for i, object := range objects {
		write := &a.run.Status.Writes[i]
		if write.Written {
			continue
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
		return !outer.Written && slices.Contains(engine.Containers(objectKeyOf(inner)), objectKeyOf(outer))
	})
}

// withoutValues drops a server's words about a Secret, which may quote it. Missing rights and namespaces are reported before it is read.
func withoutValues(object *unstructured.Unstructured, err error) error {
	var answer apierrors.APIStatus
	if _, isDenied := plane.DeniedBy(err); object.GroupVersionKind() != secretKind || isDenied || apierrors.IsNotFound(err) || !errors.As(err, &answer) {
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
	on, err := a.planeOf(ctx, at)
	if err != nil {
		return "", err
	}
	options := plane.WriteOptions{FieldManager: managerOf(a.op.UID, object), DryRun: dryRun, Strict: true}
	uid := write.UID
	if write.Action != v1alpha1.WritePatch {
		created, err := on.Create(ctx, at.resource, object, options)
		if err == nil {
			write.Action = v1alpha1.WriteCreate
			return created.GetUID(), nil
		} else if !apierrors.IsAlreadyExists(err) {
			return "", err
		}
		live, err := on.Get(ctx, at.object(write.Namespace, write.Name))
		switch {
		case err != nil:
			return "", err
		case live.GetAnnotations()[v1alpha1.AnnotationRunOwner] != ownerOf(a.run.OperationRun) || isChild(live):
			return "", errTaken
		case live.GetLabels()[v1alpha1.LabelRun] == a.run.Name:
			return live.GetUID(), nil
		case at.kind == jobKind || at.kind == podKind || live.GetDeletionTimestamp() != nil:
			return "", errors.New("an earlier run has used this name. Use another one, or none")
		}
		write.Action, uid = v1alpha1.WriteUpdate, live.GetUID()
	}
	// With only a UID, Apply takes over nobody's fields, and no change of the status gets in its way.
	same := &unstructured.Unstructured{}
	same.SetUID(uid)
	_, err = on.Apply(ctx, at.resource, object, same, options)
	return uid, err
}

// managerOf is the same for objects with the same fields. An apply removes what its manager has set before, and a run must not remove
// what an earlier one has set. A manager for each run, as in Crossplane, would let managedFields grow without end.
func managerOf(op types.UID, object *unstructured.Unstructured) string {
	var shape strings.Builder
	writeShape(&shape, object.Object)
	return managerPrefix + shortHash(string(op), shape.String())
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

// awaitJobs returns when the Jobs that the run waits for have completed.
func (a *attempt) awaitJobs(ctx context.Context) error {
	for _, write := range a.run.Status.Writes {
		for pause := firstJobPause; write.Wait; pause = min(2*pause, maxJobPause) {
			isComplete, err := a.hasCompleted(ctx, write)
			if err != nil {
				return fmt.Errorf("%s: %w", describeWrite(write), err)
			} else if isComplete {
				break
			}
			if message := waiting + " for " + describeWrite(write); a.run.Status.Message != message {
				if a.run.Status.Message = message; a.runs.save(ctx, a.run) != nil {
					return errPostponed
				}
			}
			if err := sleep(ctx, pause); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasCompleted fails finally for a Job that has failed: it has had its own retries. An outage uses up no attempt.
func (a *attempt) hasCompleted(ctx context.Context, write v1alpha1.RunWrite) (bool, error) {
	_, live, err := a.lookAt(ctx, a.run.OperationRun, write)
	switch {
	case plane.IsTransient(err):
		return false, nil
	case plane.IsGone(err), err == nil && live.GetUID() != write.UID:
		return false, &ending{v1alpha1.RunFailed, describeWrite(write) + " was deleted before krop saw it complete"}
	case err != nil:
		return false, err
	}
	job, err := ownkind.Decode[batchv1.Job](live)
	for _, condition := range job.Status.Conditions {
		switch {
		case condition.Status != corev1.ConditionTrue:
		case condition.Type == batchv1.JobComplete:
			return true, nil
		case condition.Type == batchv1.JobFailed:
			return false, &ending{v1alpha1.RunFailed, describeWrite(write) + " has failed: " + condition.Message}
		}
	}
	return false, err
}

// lookAt reads an object that a run has listed.
func (c *Controller) lookAt(ctx context.Context, run *v1alpha1.OperationRun, write v1alpha1.RunWrite) (plane.Plane, *unstructured.Unstructured, error) {
	at := placeOf(run, write)
	on, err := c.planeOf(ctx, at)
	if err != nil {
		return nil, nil, err
	}
	live, err := on.Get(ctx, at.object(write.Namespace, write.Name))
	return on, live, err
}
