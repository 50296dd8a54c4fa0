package compose

import (
	"context"
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// roomRetry is when a pass looks for room again. No event tells an instance that another one has gone.
const roomRetry = time.Minute

// recordWithinBudget is recordStatus. If there is no room for new values of the author's fields, it stores the rest, and says so.
func recordWithinBudget(ctx context.Context, statuses StatusWriter, stored *unstructured.Unstructured, next status) (_ *unstructured.Unstructured, isOutdated bool, _ error) {
	recorded, err := recordWith(ctx, statuses.RecordIfRoom, stored, next)
	refusal, isRefused := errors.AsType[budget.Refusal](err)
	if !isRefused {
		return recorded, false, err
	}
	next.plan = nil
	if !slices.ContainsFunc(next.author, func(c engine.Condition) bool { return c.Type == v1alpha1.ConditionStatusOutdated }) {
		next.health.Conditions = append(slices.Clip(next.health.Conditions), engine.Condition{
			Type: v1alpha1.ConditionStatusOutdated, Status: string(metav1.ConditionTrue), Reason: v1alpha1.ReasonOverBudget,
			Message: "the fields of the status keep their last values: " + refusal.Error(),
		})
	}
	recorded, err = recordStatus(ctx, statuses, stored, next)
	return recorded, true, err
}
