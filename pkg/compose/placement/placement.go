// Package placement finds the Host of a new instance: one that is schedulable, or the one with the children of an earlier instance.
package placement

import (
	"cmp"
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Hosts knows a provider's Hosts.
type Hosts interface {
	// IsSchedulable says whether a Host takes new instances. It fails with *plane.HostError.
	IsSchedulable(ctx context.Context, host v1alpha1.HostKey) (bool, error)
}

// NeedsHost says whether an instance has yet to get one of the provider's Hosts.
func NeedsHost(of pass.Instance) bool {
	return len(of.Program.Hosts) > 0 && of.HostKey().Name == "" && of.Program.UsesHost() && !engine.HasHostChildren(of.Object)
}

// FirstSchedulable is empty if no Host of the program takes new instances. It skips none whose state is unknown, since that one may have
// the data of an earlier instance.
func FirstSchedulable(ctx context.Context, hosts Hosts, program *engine.Program) (string, error) {
	for _, host := range program.HostKeys() {
		switch isOpen, err := hosts.IsSchedulable(ctx, host); {
		case isOpen:
			return host.Name, nil
		case err != nil && !pass.IsMissingHost(err):
			return "", err
		}
	}
	return "", nil
}

// Placer checks the Host that a plan has for a new instance. It only reads.
type Placer struct {
	Hosts      Hosts
	Planes     plane.Planes
	Neighbours deletion.Neighbours
	Instance   pass.Instance
	// IsFormerChild says whether an earlier instance of this key has left the object under a child's name. It is called in parallel.
	IsFormerChild func(node *engine.NodePlan, child engine.Child, found *unstructured.Unstructured) bool
}

// ErrUnschedulable says that the plan's Host takes no new instances.
var ErrUnschedulable = errors.New("the host is unschedulable")

// Admit returns the Host with children that the instance takes back, or else the plan's. It fails with ErrUnschedulable, or as Hosts does.
func (p Placer) Admit(ctx context.Context, plan *engine.Plan) (host string, warnings []string, _ error) {
	program := p.Instance.Program
	isOpen, err := p.Hosts.IsSchedulable(ctx, program.Export.Host(plan.Host))
	if !isOpen || len(program.Hosts) > 1 {
		host, warnings = p.formerHost(ctx, plan, isOpen)
	}
	switch {
	case host != "":
		return host, nil, nil
	case isOpen, pass.IsMissingHost(err): // the dry runs have reported that
		return plan.Host, warnings, nil
	case err != nil:
		return "", nil, err
	default:
		return "", nil, ErrUnschedulable
	}
}

// RejectUnschedulable is the Status for ErrUnschedulable.
func (p Placer) RejectUnschedulable(plan *engine.Plan) error {
	message := "all hosts of this API are unschedulable, and take no new instances: ask the provider"
	if p.Instance.Program.SelectsHost {
		message = engine.DescribeHost(plan.Host) + " is unschedulable, and takes no new instances: select another one, or ask the provider"
	}
	return rejection.Invalid(p.Instance, cmp.Or(cmp.Or(plan.HostFields...), "spec"), message)
}
