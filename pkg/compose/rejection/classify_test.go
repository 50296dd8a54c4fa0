package rejection

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

func TestEachFailureGivesItsRowAReason(t *testing.T) {
	const own, shared = v1alpha1.TargetConsumer, v1alpha1.TargetHost
	type details = v1alpha1.RowDetails
	denial, exists := plane.Denial{Verb: "get", Resource: secrets.GroupResource()}, &ExistsError{Object: &unstructured.Unstructured{}}
	quota := apierrors.NewForbidden(secrets.GroupResource(), "s", errors.New("exceeded quota: small"))
	hidden := &ExistsError{Object: &unstructured.Unstructured{}, Conflict: v1alpha1.NameOfHiddenObject}
	of := instanceNamed("db")
	of.Consumer = "shop"
	of.Object.SetUID("7d1f")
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
		{own, hidden, v1alpha1.ReasonNameTaken, &details{Conflict: v1alpha1.NameOfHiddenObject}},
		{shared, exists, v1alpha1.ReasonNameTaken, &details{Conflict: v1alpha1.NameReserved, LogReference: "7d1f"}},
		{own, plane.ErrIncomplete, v1alpha1.ReasonClaimNotSynced, nil},
		{own, apierrors.NewNotFound(secrets.GroupResource(), ""), v1alpha1.ReasonKindNotServed, nil},
		{shared, plane.ErrNotReachable, v1alpha1.ReasonPlaneUnavailable, nil},
		{shared, plane.ErrHostGone, v1alpha1.ReasonHostGivenUp, nil},
		{own, apierrors.NewBadRequest("it already exists, exceeded quota, and can't be reached"), v1alpha1.ReasonChildRejected, nil},
	} {
		row := v1alpha1.ComposedResource{Details: &details{Expression: "of an earlier failure"}}
		Classify(of, about(node("n", c.target, secrets), "s", c.err)).PutInto(&row)
		if row.Reason != c.reason || !cmp.Equal(row.Details, c.details) {
			t.Errorf("%s, %v: %s with %+v, want %s with %+v", c.target, c.err, row.Reason, row.Details, c.reason, c.details)
		}
	}
}
