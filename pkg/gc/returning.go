package gc

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// A skipped instance does not get an untried revision by itself. The rollout has to learn that it has returned, and give it a step.

// renewRejection repeats the dry run of a revision that the instance could not get and may not get now. It moves nothing. retry is an
// outage, during which the earlier rejection stands.
func (r *reconciler) renewRejection(ctx context.Context, instance *unstructured.Unstructured) (retry error) {
	newest := r.programs.Current()
	if r.Rejected == nil || r.Rejected.Revision != newest.Revision || !rollout.AwaitsReturn(r.programs.RolloutFor(instance)) {
		return nil
	}
	trying, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	request := r.request(instance)
	request.Program, request.Rejected, request.DryRun, request.Reads = newest, nil, true, nil
	switch _, err := r.controller.config.Composer.Preflight(trying, request); {
	case err == nil:
		r.Rejected = nil
	case isOutage(trying, err):
		return err
	default:
		r.Rejected = rejectionOf(newest.Revision, err)
	}
	return nil
}

// claimsChanged has the rollout of an untried revision look at its instances again. Their status need not change with a claim.
func (l *InstanceController) claimsChanged(export v1alpha1.ExportKey) {
	if kind := l.kind(export); kind != nil && kind.rolloutState().Untried {
		kind.changed(false, true, progress{})
	}
}
