package compose

import (
	"context"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// checkRepeats rejects new children that krop could create, but never update, since a list has a key twice. If the instance had that
// before the write, it is accepted: the child may be a lost one, and its user must stay able to correct anything else.
func (p *preflight) checkRepeats(ctx context.Context, plan *engine.Plan) (findings []rejection.Finding) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if !p.scope.mode.isWrite || node.UpdatePolicy == v1alpha1.UpdateRunOnce {
			continue
		}
		for _, child := range node.Children {
			added := slices.DeleteFunc(slices.Clone(p.inventory.child(child.Key).repeats), func(repeat managedfields.Repeat) bool {
				return !repeat.IsIn(child.Object) || p.hadRepeat(ctx, node.ID, repeat)
			})
			if len(added) > 0 {
				refused := attempt{node: node, child: child, err: managedfields.RefuseRepeats(child.Object, added)}
				findings = append(findings, rejection.Finding{Node: node, Key: child.Key, Err: p.work.reader.redactedError(refused)})
			}
		}
	}
	return findings
}

func (p *preflight) hadRepeat(ctx context.Context, id v1alpha1.NodeID, repeat managedfields.Repeat) bool {
	if !p.scope.mode.isUpdate || p.planBefore(ctx) == nil {
		return false
	}
	node := p.planBefore(ctx).Node(id)
	return node != nil && slices.ContainsFunc(node.Children, func(child engine.Child) bool { return repeat.IsIn(child.Object) })
}

// withSourcesOfRepeats names the fields of the instance from which a rejected child has got a key twice.
func withSourcesOfRepeats(request Request, findings []rejection.Finding) []rejection.Finding {
	for i, f := range findings {
		cause, isRepeat := apierrors.StatusCause(f.Err, metav1.CauseTypeFieldValueDuplicate)
		if !isRepeat || f.Node == nil || f.Advice != "" {
			continue
		}
		sources, err := request.Program.Graph.Start(request.Instance)
		if err != nil {
			continue
		}
		if fields := sources.InstanceFields(f.Node.ID, cause.Field); len(fields) > 0 {
			findings[i].Advice = "Check " + strings.Join(fields, ", ") + " of the instance"
		}
	}
	return findings
}
