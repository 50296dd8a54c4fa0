package instance

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// An API server turns --cascade into a finalizer, which the garbage collector removes when it has dealt with the copies. The chart's
// admission policy holds that finalizer until the agent has recorded it in an annotation.

// recordCascade needs no workspace. As there, a later deletion can't take orphan back.
func (p *pass) recordCascade(ctx context.Context) error {
	if !p.hasFinalizer() || p.cascade() == metav1.DeletePropagationOrphan {
		return nil
	}
	found, err := p.findCascade(ctx)
	if err != nil || found == "" || found == p.local.GetAnnotations()[api.AnnotationCascade] {
		return err
	}
	return p.gotLocal(patch(ctx, p.locals(), p.local, metadataPatch{Annotations: map[string]*string{api.AnnotationCascade: &found}}))
}

// findCascade returns the garbage collector's finalizer, if any. Without the admission policy, only a copy that has lost its owner tells.
func (p *pass) findCascade(ctx context.Context) (string, error) {
	for _, finalizer := range []string{metav1.FinalizerOrphanDependents, metav1.FinalizerDeleteDependents} {
		if slices.Contains(p.local.GetFinalizers(), finalizer) {
			return finalizer, nil
		}
	}
	rows, _ := rowsInWorkspace(p.local) // a status that can't be read names no copies
	for _, row := range rows {
		at, isCopied := p.placeOf(row)
		if !isCopied {
			continue
		}
		switch copied, err := p.Objects.Resource(at.resource).Namespace(at.Namespace).Get(ctx, at.Name, metav1.GetOptions{}); {
		case apierrors.IsNotFound(err), apierrors.IsForbidden(err): // the agent's Role goes with the namespace
		case err != nil:
			return "", err
		case p.isOrphanedCopy(copied):
			return metav1.FinalizerOrphanDependents, nil
		}
	}
	return "", nil
}

func (p *pass) isOrphanedCopy(object metav1.Object) bool {
	return object.GetLabels()[api.LabelCopyOf] == string(p.local.GetUID()) && metav1.GetControllerOf(object) == nil
}

// writeOrphaned keeps a copy up to date that is to outlast its instance, and so gets no owner.
func (p *pass) writeOrphaned(ctx context.Context, to place, wanted *unstructured.Unstructured) error {
	orphaned := p.copiesAt(to)
	orphaned.isOwn = p.isOrphanedCopy
	wanted.SetOwnerReferences(nil)
	return orphaned.write(ctx, wanted)
}

// cascade is the recorded policy of the local instance's deletion.
func (p *pass) cascade() metav1.DeletionPropagation {
	switch recorded := p.local.GetAnnotations()[api.AnnotationCascade]; {
	case recorded == "", p.local.GetDeletionTimestamp() == nil:
		return metav1.DeletePropagationBackground
	case recorded == metav1.FinalizerDeleteDependents:
		return metav1.DeletePropagationForeground
	default:
		return metav1.DeletePropagationOrphan
	}
}
