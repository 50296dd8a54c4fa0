package compose

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// checkResizes dry-runs the growth of volume claims. It only rejects what changes a size: a claim that can't grow must not keep its
// instance from other changes.
func (p *preflight) checkResizes(ctx context.Context, plan *engine.Plan) (findings []rejection.Finding) {
	for set := range statefulSetsOf(plan) {
		state := p.inventory.child(set.key)
		resizer, exists := p.writer.resizer(ctx, set, state)
		if !exists || state.attempts == 0 || state.err != nil || state.replaces {
			continue
		}
		progress, err := resizer.Resize(ctx)
		if err != nil {
			progress.Refusal = resizer.Unreadable(err)
		}
		if err := p.judgeResize(ctx, set, resizer.Live, progress); err != nil {
			findings = append(findings, set.finding(err))
		}
		if progress.Requested > 0 && progress.Refusal == nil {
			state.growsTo = progress.Size.String()
		}
	}
	return findings
}

func (p *preflight) judgeResize(ctx context.Context, set statefulSet, live volumes.Set, progress volumes.Progress) error {
	if !p.scope.mode.isUpdate { // another revision is checked, and nothing says what the present one wants
		isKnown := engine.ResizeCondition(p.scope.request.Instance) != nil
		if isKnown || !set.wanted.Exceeds(live) {
			return nil
		}
		return progress.Refusal
	}
	before := func() volumes.Set { return set.in(p.planBefore(ctx)) }
	if progress.Refusal != nil && set.wanted.Exceeds(before()) {
		return progress.Refusal
	}
	if !p.scope.request.isAskedFor() { // such as a rollback of its parent
		return nil
	}
	return progress.Shrinkage(set.wanted, before)
}

// describeReplacement warns of a child with data that is replaced.
func (p *preflight) describeReplacement(ctx context.Context, node *engine.NodePlan, key v1alpha1.ObjectKey, live *unstructured.Unstructured) string {
	if p.scope.keepsClaims(ctx, key, live) {
		return pass.Describe(node, key) + " is replaced, which ends its Pods. Its volume claims stay"
	}
	return pass.Describe(node, key) + " is replaced, which deletes its data"
}
