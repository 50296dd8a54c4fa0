package operations

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

// exemptionsOf are the closed namespaces that a stored Operation keeps. Only an earlier release has stored one without them.
func exemptionsOf(op *v1alpha1.Operation) sharedhost.Fixed {
	if op.Status.HostExemptions != nil {
		return sharedhost.Fixed(*op.Status.HostExemptions)
	}
	return sharedhost.Fixed{}.With(op.Spec.SharedHostNamespaces()...)
}

// guardedPlane is the plane of a place, without the namespaces of the shared host that are closed to the provider. The removal of a
// run's objects does not go through it.
func (c *Controller) guardedPlane(ctx context.Context, at operationplan.Place, exempt sharedhost.Fixed) (plane.Plane, error) {
	on, err := c.planeOf(ctx, at)
	isSharedHost := at.Target == v1alpha1.TargetHost && at.Host == ""
	if err != nil || !isSharedHost || c.SharedHost == nil {
		return on, err
	}
	return c.SharedHost.Guard(on, at.Provider, exempt), nil
}

// exemptions are those of the Operation, and the namespaces that the run's instance keeps.
func (a *attempt) exemptions() sharedhost.Fixed {
	return exemptionsOf(a.op.Operation).With(sharedhost.OfInstance(a.plan.Composition).Namespaces...)
}

// checkOpen rejects an entry that names a closed namespace. One that does not exist yet is left to the runs.
func (a *admission) checkOpen(ctx context.Context, each use) error {
	if a.SharedHost == nil || exemptionsOf(a.op.Operation).HasNamespace(each.Namespace) {
		return nil
	}
	switch err := a.SharedHost.Check(ctx, a.op.provider, each.Namespace); {
	case err == nil, plane.IsGone(err):
		return nil
	case sharedhost.IsRefusal(err):
		a.denial = fmt.Errorf("%s: %w", each.at.Child("namespace"), err)
		return apierrors.NewForbidden(a.Operations.Main.DefaultQualifiedResource, a.op.Name, a.denial)
	default:
		return registry.Unavailable("the namespaces of the host can't be read now", err)
	}
}
