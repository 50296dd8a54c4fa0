package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
)

// A workspace cannot bind two exports of one resource, and only its consumer can change its bindings. So a migration from api-syncagent
// has two halves. The first makes it safe to delete the old bindings. The second creates the instances of those who have bound krop's
// exports since. Each run does what it can of both.

// SyncAgent says which APIExport of api-syncagent moves.
type SyncAgent struct {
	// Export is NAME in the provider's workspace, or WORKSPACE:NAME. If it is empty, the one in the file is meant.
	Export string
	// Undo gives the objects back to api-syncagent.
	Undo bool
}

// agentRun is one run of the command.
type agentRun struct {
	handoverRun
	SyncAgent
	saved *orders
	old   oldExport
	// freed are the consumers' namespaces whose Secrets have lost the agent's finalizer.
	freed sets.Set[v1alpha1.InstanceKey]
	// unsaved describes the released objects whose orders were in a file that is lost.
	unsaved lines
}

// Run shows the plan, and carries it out if the configuration says so.
func (s SyncAgent) Run(ctx context.Context, config Config) (err error) {
	if config.Host == nil {
		return errors.New("name the cluster in which api-syncagent runs by --host-kubeconfig")
	}
	m := &agentRun{SyncAgent: s}
	if m.handoverRun, err = beginHandover(ctx, config); err != nil {
		return err
	}
	if m.saved, err = loadOrders(config.File, m.cluster, m.host.identity); err != nil {
		return err
	}
	survey, move, plan, result := m.survey, m.move, m.planned, m.result
	if s.Undo {
		survey, move, plan, result = m.surveyUndo, m.undo, m.plannedUndo, m.resultOfUndo
	}
	if err := m.readExport(ctx); err != nil {
		return err
	}
	if err := survey(ctx); err != nil {
		return err
	}
	return m.carryOut(plan(), m.save, func() (string, error) {
		if err := move(ctx); err != nil {
			return "", err
		}
		return result(), nil
	})
}

func (m *agentRun) save() error { return writeDocument(m.File, m.saved) }

func (m *agentRun) planned() (plan lines) {
	plan.add("Save the consumers' objects to %s.", m.File)
	if m.saved.has(phasePlanned) {
		plan.add("Remove api-syncagent's finalizers, and create the ValidatingAdmissionPolicy %s.", m.saved.guardName())
	}
	for _, o := range m.saved.Orders {
		switch o.Phase {
		case phaseArrived:
			plan.add("Nothing to do for %s: it has arrived.", o)
			continue
		case phaseReleased:
			plan.add("%s is released, and has not arrived yet.", o)
		default:
			plan.add("Move %s.", o)
			for _, id := range slices.Sorted(maps.Keys(o.Handed)) {
				plan.addCommand(fmt.Sprintf("hand over %s as %q", o.Handed[id], id))
			}
			for _, copied := range o.Copies {
				plan.addCommand("hand over " + copied.String())
			}
		}
		if m.hasRebound(o) {
			plan.addCommand("create the instance")
		}
	}
	return plan
}

// hasRebound says whether krop serves the order's kind in its workspace.
func (m *agentRun) hasRebound(o *order) bool {
	of := m.offers[o.Key.Export.Name]
	if of == nil {
		return false
	}
	_, err := of.consumer(o.Key.Cluster.String())
	return err == nil
}

// result first says what consumers have to do.
func (m *agentRun) result() string {
	awaited := map[logicalcluster.Name][]string{}
	for cluster := range m.old.bindings {
		awaited[cluster] = slices.Sorted(maps.Keys(m.offers))
	}
	for _, o := range m.saved.Orders {
		if name := o.Key.Export.Name; o.Phase != phaseArrived && !slices.Contains(awaited[o.Key.Cluster], name) {
			awaited[o.Key.Cluster] = append(awaited[o.Key.Cluster], name)
		}
	}
	if len(m.unsaved) > 0 {
		m.say("")
		m.section("These instances are not in "+m.File+". Their consumers have to apply them", m.unsaved)
	}
	switch {
	case len(awaited) > 0:
	case len(m.unsaved) > 0:
		return "Leave api-syncagent stopped. The migration is complete when these instances exist."
	default:
		return "The migration is complete. Uninstall api-syncagent when you no longer want to go back."
	}
	var commands lines
	for _, cluster := range slices.Sorted(maps.Keys(awaited)) {
		commands.add("In workspace %s:", m.saved.nameOf(cluster))
		if binding, isBound := m.old.bindings[cluster]; isBound {
			commands.addCommand("kubectl delete apibinding " + advice.ShellWord(binding.Name))
		}
		for _, name := range awaited[cluster] {
			commands.addCommand(m.bindCommand(cluster, name))
		}
	}
	m.say("")
	m.section("Consumers can now change their bindings", commands)
	return "Leave api-syncagent stopped. When consumers have done that, run the command again to create their instances."
}

// bindCommand names the binding, since the default name may be taken by another export of the same plural. A narrow claim would hide
// the copies that api-syncagent has written.
func (m *agentRun) bindCommand(cluster logicalcluster.Name, export string) string {
	command := "krop bind " + advice.ShellWord(m.path+":"+export) + " --name " + advice.ShellWord(export)
	if slices.ContainsFunc(m.saved.Orders, func(o *order) bool {
		return o.Key.Cluster == cluster && o.Key.Export.Name == export && len(o.Copies) > 0
	}) {
		command += " --claims=all"
	}
	return command
}
