package graph

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// Advice is what the reader can do about a cause.
type Advice struct {
	Text string `json:"text"`
	// Command to run; empty if there is none.
	Command string `json:"command,omitempty"`
}

// Commands are what commands in advice are made of.
type Commands struct {
	// Krop is how the reader calls krop.
	Krop string
	// ExportOf names the APIExport that an instance's kind is bound from, as krop bind takes it. It returns "" if that is not known.
	ExportOf func(Instance) string
}

// ownValue follows advice to ask the provider. It has its own line, since scripts may read the line before.
const ownValue = "\nBut first check your instance: one of its values may be the cause."

// These come before other advice, on their own line.
const (
	afterRevision = "The instance was ready before it got its present revision, so the provider's change may be the cause.\n"
	duringMove    = "The provider is moving the instance to another host, where its children start again.\n"
)

const expressionFails = "Tell the provider: an expression of the blueprint fails."

// advise is about a cause. If that is a child of a nested instance, owner is that one.
func (c Commands) advise(g *Graph, owner *Graph, node Node) *Advice {
	why := node.diagnosis()
	reason := why.reason
	switch {
	case node.blamesPipeline():
		return c.advisePipeline(g, node.Reason)
	case node.Plane == v1alpha1.TargetHost && owner.hasLostHost():
		reason = v1alpha1.ReasonHostGivenUp
	case why.LogReference != "" && reason != v1alpha1.ReasonQuotaExceeded: // the cause is only in the log
		return &Advice{Text: "Send this reference to krop's administrator, who finds the details in krop's log: " + why.LogReference}
	}
	entry := reasons.Of(reason)
	advice := entry.Advice
	if node.Plane != v1alpha1.TargetConsumer {
		advice = cmp.Or(entry.Elsewhere, advice)
	}
	return adviser{commands: c, top: g, owner: owner, node: node}.complete(advice)
}

// adviseOn is for a reason of the instance itself.
func (c Commands) adviseOn(g *Graph, reason string) *Advice {
	return adviser{commands: c, top: g, owner: g}.complete(reasons.Of(reason).Advice)
}

func (n Node) askForRight() *Advice {
	switch {
	case n.Plane != v1alpha1.TargetHost:
		return &Advice{Text: "Ask the provider to give krop this right in its workspace."}
	case n.Host != "":
		return &Advice{Text: "Ask the provider to give krop this right on its host."}
	default:
		return &Advice{Text: "Ask krop's administrator to give krop this right in the host cluster."}
	}
}

// hasLostHost says whether the provider has given up the instance's host.
func (g *Graph) hasLostHost() bool {
	return slices.ContainsFunc(g.Nodes, func(node Node) bool { return node.Reason == v1alpha1.ReasonHostGivenUp })
}

// adviseHold names the safe way first.
func adviseHold(instance Instance) *Advice {
	text := "Apply the latest version of the instance, and ask the provider to do so with the blueprint. If you had deleted it, delete it again. " +
		"Only if you want the older state back, confirm it:"
	if instance.isDefault {
		text = "If you had edited this instance, apply that again. Otherwise ask the provider whether the blueprint should change this data. " +
			"If it should, confirm it:"
	}
	return &Advice{
		Text:    text,
		Command: fmt.Sprintf("kubectl annotate --overwrite %s%s %s=%s", advice.ShellWord(instance.reference()), in(instance.Namespace), v1alpha1.AnnotationConfirmRestore, advice.ShellWord(instance.Hold)),
	}
}

// adviseResume says how to end a pause.
func adviseResume(instance Instance) *Advice {
	if instance.pausedBy == "" {
		return &Advice{Text: "This is up to the provider. If it takes too long, ask them."}
	}
	return &Advice{Text: "Remove the annotation, and krop catches up:", Command: fmt.Sprintf("kubectl annotate %s%s %s-", advice.ShellWord(instance.reference()), in(instance.Namespace), instance.pausedBy)}
}

func (c Commands) acceptClaims(owner Instance) *Advice {
	export := c.ExportOf(owner)
	if export == "" {
		return &Advice{Text: "Accept the permission claim in the APIBinding:", Command: "kubectl edit apibindings"}
	}
	return &Advice{Text: "Accept what the API asks for. If you have rejected a claim, also name it with --accept:", Command: c.Krop + " bind " + advice.ShellWord(export)}
}

// adviseInstance is for causes that are of no child.
func (c Commands) adviseInstance(g *Graph) *Advice {
	switch instance := g.Instance; {
	case instance.PipelineReason != "":
		return c.advisePipeline(g, instance.PipelineReason)
	case instance.runsLastSteps:
		return c.adviseOn(g, v1alpha1.ReasonBeforeDeletionRunning)
	case instance.State == v1alpha1.SummaryDeleting && instance.hasFinalizers && !instance.hasKropsFinalizer && !slices.ContainsFunc(g.Nodes, func(node Node) bool { return !node.External }):
		return &Advice{Text: reasons.Of(v1alpha1.ReasonWaitsForFinalizers).Advice.Text, Command: instance.edit()}
	case instance.reason == v1alpha1.ReasonFailed: // and no child has: so it is the status or a condition
		return &Advice{Text: expressionFails}
	case instance.reason == v1alpha1.ReasonNotReady: // and all children are ready: so it is the blueprint's condition Ready
		return &Advice{Text: "If this takes too long, ask the provider."}
	default:
		return c.adviseOn(g, v1alpha1.ReasonNotWritten)
	}
}

// await is for objects that somebody else has to make ready.
func (n Node) await() *Advice {
	reportsTrouble := slices.Contains([]string{v1alpha1.ReasonNotReady, v1alpha1.ReasonNotSynced, v1alpha1.ReasonReadyWhenFalse}, n.Reason)
	switch {
	case n.Plane != v1alpha1.TargetConsumer && n.Health == Unhealthy:
		return &Advice{Text: "Tell the provider the name of the object." + ownValue}
	case n.Plane != v1alpha1.TargetConsumer && (reportsTrouble || n.Plane == v1alpha1.TargetHost && !n.External):
		return &Advice{Text: "If it takes too long, tell the provider the name of the object." + ownValue}
	case n.Plane != v1alpha1.TargetConsumer:
		return &Advice{Text: "Only the provider can change this. If it takes too long, tell them the name of the object." + ownValue}
	case n.diagnosis().reason == v1alpha1.ReasonReadyWhenFalse:
		return n.inspect("Compare the object with this condition. If it can't become true, tell the provider:", "get", " -o yaml")
	case n.Health == Unhealthy:
		return n.inspect("Correct what the object reports:", "describe", "")
	default:
		return n.inspect("See what the object itself reports:", "describe", "")
	}
}

// keeper is who looks after the API server that has the object.
func (n Node) keeper() string {
	if n.Plane == v1alpha1.TargetProvider || n.Host != "" {
		return "the provider"
	}
	return "krop's administrator"
}

// inspect has a command about the object, if it is in the reader's workspace and has a name.
func (n Node) inspect(text, verb, output string) *Advice {
	if n.Plane != v1alpha1.TargetConsumer || n.Name == "" {
		return &Advice{Text: strings.TrimRight(text, ":.") + "."}
	}
	return &Advice{Text: text, Command: fmt.Sprintf("kubectl %s %s%s%s", verb, advice.ShellWord(n.Object()), in(n.Namespace), output)}
}

func (i Instance) edit() string {
	return "kubectl edit " + advice.ShellWord(i.reference()) + in(i.Namespace)
}

func in(namespace string) string {
	if namespace == "" {
		return ""
	}
	return " -n " + advice.ShellWord(namespace)
}
