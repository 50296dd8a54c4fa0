package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// fleet knows a provider's Hosts and blueprints. Safe for concurrent use.
type fleet interface {
	// IsSchedulable says whether a Host takes new instances. It fails with *plane.HostError.
	IsSchedulable(ctx context.Context, host v1alpha1.HostKey) (bool, error)
	// Siblings are the current revisions of all blueprints in the export's workspace, in the order of their names.
	Siblings(export v1alpha1.ExportKey) []*engine.Program
}

// noFleet knows no other blueprint, and no unschedulable Host.
type noFleet struct{}

// IsSchedulable implements fleet.
func (noFleet) IsSchedulable(context.Context, v1alpha1.HostKey) (bool, error) { return true, nil }

// Siblings implements fleet.
func (noFleet) Siblings(v1alpha1.ExportKey) []*engine.Program { return nil }

// needsHost says whether the instance has yet to get one of the provider's Hosts.
func (r Request) needsHost() bool {
	return len(r.Program.Hosts) > 0 && r.host == "" && engine.HostOf(r.Instance) == "" && r.Program.UsesHost() && !engine.HasHostChildren(r.Instance)
}

// schedule chooses the Host of an instance whose blueprint has no expression for it. If all are unschedulable, the plan has the first.
func (w *work) schedule(ctx context.Context) error {
	program := w.request.Program
	if program.SelectsHost || len(program.Hosts) < 2 || !w.request.needsHost() {
		return nil
	}
	if record := w.takeover.record; record != nil && slices.Contains(program.Hosts, record.Host) {
		w.request.host = record.Host
		return nil
	}
	for _, host := range program.HostKeys() {
		switch isOpen, err := w.composer.Fleet.IsSchedulable(ctx, host); {
		case isOpen:
			w.request.host = host.Name
			return nil
		case err != nil && !isMissingHost(err):
			return reject(w.request, []finding{hostFinding(err)})
		}
	}
	return nil
}

func isMissingHost(err error) bool {
	return errors.Is(err, plane.ErrNoSuchHost) || errors.Is(err, plane.ErrHostGone)
}

func hostFinding(err error) finding {
	return finding{key: v1alpha1.ObjectKey{Target: v1alpha1.TargetHost}, err: err}
}

// admitHost returns the Host of a new instance: the one with children that it takes back, or else the plan's if that is schedulable.
func (w *work) admitHost(ctx context.Context, plan *engine.Plan) (host string, warnings []string, _ error) {
	program := w.request.Program
	if plan.HostError != nil || w.takeover.record != nil {
		return plan.Host, nil, nil
	}
	isOpen, err := w.composer.Fleet.IsSchedulable(ctx, program.Export.Host(plan.Host))
	if !isOpen || len(program.Hosts) > 1 {
		if host, warnings = w.formerHost(ctx, plan, isOpen); host != "" {
			return host, nil, nil
		}
	}
	switch {
	case isOpen, isMissingHost(err): // the dry runs have reported that
		return plan.Host, warnings, nil
	case err != nil:
		return "", nil, reject(w.request, []finding{hostFinding(err)})
	}
	message := "all hosts of this API are unschedulable, and take no new instances: ask the provider"
	if program.SelectsHost {
		message = engine.DescribeHost(plan.Host) + " is unschedulable, and takes no new instances: select another one, or ask the provider"
	}
	cause := metav1.StatusCause{Type: metav1.CauseTypeFieldValueInvalid, Field: cmp.Or(cmp.Or(plan.HostFields...), "spec"), Message: message}
	return "", nil, rejection(w.request, &problem{code: http.StatusUnprocessableEntity}, []metav1.StatusCause{cause})
}

// preflightOn checks a new instance again, on the Host that has its former children.
func (c *Composer) preflightOn(ctx context.Context, request Request, host string) (*Result, error) {
	request.host = host
	result, err := c.preflight(ctx, request)
	if err == nil {
		result.Warnings = append(result.Warnings,
			fmt.Sprintf("the instance goes to %s, where it takes back the children of an earlier instance of this name", engine.DescribeHost(host)))
	}
	return result, err
}
