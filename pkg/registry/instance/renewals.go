package instance

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// checkRenewals rejects a request for a new password that the instance's revision can't see. The next revision would take the field's
// value for the first one, and so would renew nothing.
func (w *write) checkRenewals(ctx context.Context, instance, old *unstructured.Unstructured) error {
	newest := w.programs.Current()
	if old == nil || len(newest.RenewedBy) == 0 || engine.RevisionOf(old) == newest.Revision {
		return nil
	}
	has, err := w.programs.For(ctx, old, false)
	if err != nil {
		return registry.Unavailable("the instance's revision can't be loaded now", err)
	}
	unseen := slices.Concat(engine.IgnoredFields(has.Program, old), engine.IgnoredFields(has.Program, instance))
	for _, change := range engine.Diff(old, instance) {
		isChanged := func(field string) bool { return overlap(field, change.Path) }
		if slices.ContainsFunc(unseen, isChanged) && slices.ContainsFunc(newest.RenewedBy, isChanged) {
			return apierrors.NewForbidden(newest.Resource(), instance.GetName(), fmt.Errorf(
				"%s renews a generated value, but the instance has revision %d, which does not know that field. Wait for revision %d, "+
					"or get it by the annotation %s=latest. Then change the field in another write",
				change.Path, has.Program.Revision, newest.Revision, v1alpha1.AnnotationGraphRevision))
		}
	}
	return nil
}

// overlap says whether one of two fields is, or contains, the other.
func overlap(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	rest, isBelow := strings.CutPrefix(b, a)
	return isBelow && (rest == "" || strings.ContainsAny(rest[:1], ".["))
}
