package compose

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Rejection says why an instance can't be composed as it is. It is a Status with all findings.
type Rejection struct {
	*apierrors.StatusError
	// Local says that only something in the consumer's workspace is in the way, which the blueprint can't know: an existing object,
	// what somebody has to allow, such as a quota, or a protection.
	Local bool
	// HostGone says that the provider has given up the instance's host, so that trying again doesn't help.
	HostGone bool
}

// Unwrap is for clients of the Status.
func (r *Rejection) Unwrap() error { return r.StatusError }

func reject(request Request, findings []rejection.Finding) *Rejection {
	return &Rejection{
		StatusError: rejection.Status(request.subject(), findings),
		Local:       rejection.AreLocal(request.subject(), findings),
		HostGone:    slices.ContainsFunc(findings, func(f rejection.Finding) bool { return errors.Is(f.Err, plane.ErrHostGone) }),
	}
}

// report logs a finding and returns it in words for the instance's user.
func (c *Composer) report(ctx context.Context, request Request, f rejection.Finding) *rejection.Problem {
	return c.log.Report(ctx, request.subject(), f)
}
