package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/composing/namespacesetup"
	"go.opendefense.cloud/krop/internal/composing/placement"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// fleet knows a provider's Hosts and blueprints. Safe for concurrent use.
type fleet interface {
	placement.Hosts
	namespacesetup.Blueprints
}

// noFleet knows no other blueprint, and no unschedulable Host.
type noFleet struct{}

// IsSchedulable implements fleet.
func (noFleet) IsSchedulable(context.Context, v1alpha1.HostKey) (bool, error) { return true, nil }

// Siblings implements fleet.
func (noFleet) Siblings(v1alpha1.ExportKey) []*engine.Program { return nil }

// schedule chooses the Host of an instance whose blueprint has no expression for it. If all are unschedulable, the plan has the first.
func (w *work) schedule(ctx context.Context) error {
	program := w.scope.request.Program
	if program.SelectsHost || len(program.Hosts) < 2 || !placement.NeedsHost(w.scope.request.subject()) {
		return nil
	}
	if record := w.scope.takeover.Record(); record != nil && slices.Contains(program.Hosts, record.Host) {
		w.scope.request.host = record.Host
		return nil
	}
	host, err := placement.FirstSchedulable(ctx, w.scope.composer.Fleet, program)
	if err != nil {
		return reject(w.scope.request, []rejection.Finding{hostFinding(err)})
	}
	w.scope.request.host = host
	return nil
}

func hostFinding(err error) rejection.Finding {
	return rejection.Finding{Key: v1alpha1.ObjectKey{Target: v1alpha1.TargetHost}, Err: err}
}

// admitHost returns the plan's Host, unless a new instance takes back children on another one.
func (p *preflight) admitHost(ctx context.Context, plan *engine.Plan) (host string, warnings []string, err error) {
	if !p.scope.mode.placesInstance || plan.HostError != nil || p.scope.takeover.Record() != nil {
		return plan.Host, nil, nil
	}
	placer := placement.Placer{
		Hosts: p.scope.composer.Fleet, Planes: p.scope.composer.planes, Neighbours: p.scope.composer.Neighbours,
		Instance: p.scope.request.subject(), IsFormerChild: p.ownership.isFormerChild,
	}
	host, warnings, err = placer.Admit(ctx, plan)
	switch {
	case errors.Is(err, placement.ErrUnschedulable):
		return "", nil, placer.RejectUnschedulable(plan)
	case err != nil:
		return "", nil, reject(p.scope.request, []rejection.Finding{hostFinding(err)})
	default:
		return host, warnings, nil
	}
}

// isFormerChild is also true of retained data, so that the instance is rejected there, and doesn't start empty elsewhere.
func (o *ownership) isFormerChild(node *engine.NodePlan, child engine.Child, found *unstructured.Unstructured) bool {
	a := attempt{node: node, child: child, foreign: found}
	isLeftByMove := engine.Marked(found) && hashOf(found) == ""
	isOfKey := o.scope.request.isNamedBy(found) || found.GetAnnotations()[v1alpha1.AnnotationReleasedBy] == o.scope.request.instanceKey().String()
	isRetained := found.GetAnnotations()[v1alpha1.AnnotationRetained] != ""
	if !isOfKey || isLeftByMove || isTerminating(found) {
		return false
	}
	return isRetained || o.isAvailable(a)
}

// preflightOn checks a new instance again, on the Host that has its former children.
func (c *Composer) preflightOn(ctx context.Context, request Request, host string) (*Result, error) {
	request.host = host
	result, err := c.Preflight(ctx, request)
	if err == nil {
		result.Warnings = append(result.Warnings,
			fmt.Sprintf("the instance goes to %s, where it takes back the children of an earlier instance of this name", engine.DescribeHost(host)))
	}
	return result, err
}
