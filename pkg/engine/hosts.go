package engine

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// HostSelection is the result of that expression.
type HostSelection struct {
	Name string
	// Fields are those of the instance that the expression reads.
	Fields []string
}

// HostOf is the Host that an instance's inventory names; empty for the administrator's host.
func HostOf(instance *unstructured.Unstructured) string {
	host, _, _ := unstructured.NestedString(instance.Object, "status", "composition", "host")
	return host
}

// HasHostChildren says whether an instance's inventory names an object on its host.
func HasHostChildren(instance *unstructured.Unstructured) bool {
	composition, err := CompositionOf(instance)
	return err != nil || slices.ContainsFunc(composition.Resources, func(row v1alpha1.ComposedResource) bool {
		return row.Target == v1alpha1.TargetHost && row.Name != ""
	})
}

// UsesHost says whether the program has a resource with target host.
func (p *Program) UsesHost() bool {
	return slices.ContainsFunc(p.Nodes, func(node Node) bool { return node.Target == v1alpha1.TargetHost })
}

// HostKeys are the hosts that instances can be on.
func (p *Program) HostKeys() []v1alpha1.HostKey {
	if len(p.Hosts) == 0 {
		return []v1alpha1.HostKey{{}}
	}
	keys := make([]v1alpha1.HostKey, 0, len(p.Hosts))
	for _, name := range p.Hosts {
		keys = append(keys, p.Export.Host(name))
	}
	return keys
}

// CheckHost fails if the instance selects no Host of the blueprint, or another one than it has.
func (p *Program) CheckHost(instance *unstructured.Unstructured, consumer logicalcluster.Name) *ExpressionError {
	has := HostOf(instance)
	if !p.UsesHost() || !p.SelectsHost && slices.Contains(p.Hosts, has) {
		return nil
	}
	switch selected, err := p.selectionOf(instance, consumer); {
	case err != nil:
		return expressionError("", err)
	case selected.Name != has && isPlaced(instance):
		message := fmt.Sprintf("the instance is on %s and can't move to %s", DescribeHost(has), DescribeHost(selected.Name))
		return &ExpressionError{Fields: selected.Fields, Message: message}
	default:
		return nil
	}
}

func isPlaced(instance *unstructured.Unstructured) bool {
	return HostOf(instance) != "" || HasHostChildren(instance)
}

// chooseHost sets the plan's host. Once the instance has one, that is the answer whatever it selects: its children are there.
func (p *Program) chooseHost(plan *Plan, instance *unstructured.Unstructured, consumer logicalcluster.Name, input PlanInput) {
	switch plan.Host = HostOf(instance); {
	case !p.UsesHost() || len(p.Hosts) == 0:
	case !isPlaced(instance) && plan.startError != nil:
		plan.HostError = expressionError("", plan.startError)
	case !isPlaced(instance):
		selected, err := p.selectHost(plan.evaluation)
		if err != nil {
			plan.HostError = expressionError("", err)
			return
		}
		plan.Host, plan.HostFields = cmp.Or(input.Host, selected.Name), selected.Fields
	case input.Before != nil && p.SelectsHost:
		// Both have today's expression, so only the user's edit can make them differ. One that fails selects no name, or an unknown one.
		before, _ := p.selectionOf(input.Before, consumer)
		if now, _ := p.selectionOf(instance, consumer); now.Name != before.Name {
			plan.HostError = p.CheckHost(instance, consumer)
		}
	}
}

func (p *Program) selectionOf(instance *unstructured.Unstructured, consumer logicalcluster.Name) (HostSelection, error) {
	evaluation, err := p.Graph.Start(withConsumer(instance, consumer))
	if err != nil {
		return HostSelection{}, err
	}
	return p.selectHost(evaluation)
}

func (p *Program) selectHost(evaluation Evaluation) (selected HostSelection, err error) {
	selected, err = evaluation.SelectHost()
	if err == nil && selected.Name == "" && len(p.Hosts) > 0 {
		selected.Name = p.Hosts[0]
	}
	return selected, err
}

// DescribeHost names a host for people.
func DescribeHost(name string) string {
	if name == "" {
		return "the administrator's host"
	}
	return "host " + strconv.Quote(name)
}

// UnknownHost is the message for a selection that is none of the names.
func UnknownHost(selected string, names []string) string {
	return fmt.Sprintf("there is no host %s, expected one of: %s", Truncated(strconv.Quote(selected)), strings.Join(names, ", "))
}
