package compose

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

func TestEachFailureGivesItsRowAReason(t *testing.T) {
	const own, shared = v1alpha1.TargetConsumer, v1alpha1.TargetHost
	type details = v1alpha1.RowDetails
	denial, exists := plane.Denial{Verb: "get", Resource: secrets.GroupResource()}, &existsError{object: &unstructured.Unstructured{}}
	quota := apierrors.NewForbidden(secrets.GroupResource(), "s", errors.New("exceeded quota: small"))
	request := requestOf("db")
	request.Consumer = "shop"
	request.Instance.SetUID("7d1f")
	for _, c := range []struct {
		target  v1alpha1.Target
		err     error
		reason  string
		details *details
	}{
		{own, denial, v1alpha1.ReasonClaimNotAccepted, &details{Claim: "secrets"}},
		{shared, denial, v1alpha1.ReasonPermissionMissing, nil},
		{own, quota, v1alpha1.ReasonQuotaExceeded, nil},
		{shared, quota, v1alpha1.ReasonQuotaExceeded, &details{LogReference: "7d1f"}},
		{own, exists, v1alpha1.ReasonNameTaken, &details{Conflict: v1alpha1.NameOfObject}},
		{own, hiddenObject(), v1alpha1.ReasonNameTaken, &details{Conflict: v1alpha1.NameOfHiddenObject}},
		{shared, exists, v1alpha1.ReasonNameTaken, &details{Conflict: v1alpha1.NameReserved, LogReference: "7d1f"}},
		{own, plane.ErrIncomplete, v1alpha1.ReasonClaimNotSynced, nil},
		{own, apierrors.NewNotFound(secrets.GroupResource(), ""), v1alpha1.ReasonKindNotServed, nil},
		{shared, plane.ErrNotReachable, v1alpha1.ReasonPlaneUnavailable, nil},
		{shared, plane.ErrHostGone, v1alpha1.ReasonHostGivenUp, nil},
		{own, apierrors.NewBadRequest("it already exists, exceeded quota, and can't be reached"), v1alpha1.ReasonChildRejected, nil},
	} {
		row := v1alpha1.ComposedResource{Details: &details{Expression: "of an earlier failure"}}
		classify(request, about(node("n", c.target, secrets), "s", c.err)).putInto(&row)
		if row.Reason != c.reason || !cmp.Equal(row.Details, c.details) {
			t.Errorf("%s, %v: %s with %+v, want %s with %+v", c.target, c.err, row.Reason, row.Details, c.reason, c.details)
		}
	}
}

func TestAParentWaitsForANestedInstanceByItsCauseAlone(t *testing.T) {
	n, plan := node("n", v1alpha1.TargetConsumer, secrets), &engine.Plan{}
	nested := &work{request: requestOf("inner")}
	nested.request.Admission = true
	nested.request.Instance.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "outer"})
	_, err := nested.verdict(plan, []finding{about(n, "s", hiddenObject())})
	rejected, is := errors.AsType[*apierrors.StatusError](err)
	if !is {
		t.Fatalf("the nested instance gets %v", err)
	}
	sameWords := &apierrors.StatusError{ErrStatus: metav1.Status{Code: rejected.ErrStatus.Code, Message: rejected.ErrStatus.Message}}
	if dependsOnOthers(plan, about(n, "inner", sameWords)) {
		t.Error("the parent waits for whoever repeats krop's words")
	}
	rejected.ErrStatus.Message = "other words"
	if !dependsOnOthers(plan, about(n, "inner", rejected)) {
		t.Error("the parent does not wait")
	}
	if causes := reject(requestOf("outer"), []finding{about(n, "inner", rejected)}).Status().Details.Causes; len(causes) != 1 {
		t.Errorf("the parent's user gets the causes %v", causes)
	}
}

func TestAFullQueueOfCallsSaysWhenToTryAgain(t *testing.T) {
	full := &engine.UnavailableError{Message: "busy", Cause: fmt.Errorf("waiting: %w", budget.Limits{}.More(budget.FunctionCalls))}
	got := reject(requestOf("db"), []finding{{err: full}}).Status()
	if got.Code != http.StatusServiceUnavailable || got.Details.RetryAfterSeconds == 0 {
		t.Errorf("%d, retry after %d", got.Code, got.Details.RetryAfterSeconds)
	}
}
