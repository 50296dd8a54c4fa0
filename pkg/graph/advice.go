package graph

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/internal/api/claimscope"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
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

// Parts of messages.
var (
	readFields = regexp.MustCompile(`\(reads ([^)]*)\)`)
	pausedBy   = regexp.MustCompile(`until the annotation (\S+) is removed`)
	logEntry   = regexp.MustCompile(`krop's log has the details under (\S+)`)
)

// removeFinalizers is for objects that finalizers hold.
const removeFinalizers = "A controller removes its finalizer when it has cleaned up. If that controller no longer exists, remove the finalizer yourself:"

const expressionFails = "Tell the provider: an expression of the blueprint fails."

// advise is about a cause. If that is a child of a nested instance, owner is that one.
func (c Commands) advise(g *Graph, owner *Graph, node Node) *Advice {
	says := func(parts ...string) bool {
		for _, part := range parts {
			if strings.Contains(node.Message, part) {
				return true
			}
		}
		return false
	}
	switch {
	case node.blamesPipeline(): // first: a function can say anything
		return g.advisePipeline(node.Reason)
	case says(engine.AcceptClaim):
		return c.acceptClaims(owner.Instance)
	case says(claimscope.ErrHidden.Error()):
		return node.inspect("See whose object it is. If it belongs to this instance, bind the API again with --claims=all. Otherwise use another name.", "describe", "")
	case says("doesn't show all objects"):
		return &Advice{Text: "Keep the object: kcp hides it from krop for now. krop tries again by itself. If it stays so, tell the provider."}
	case says("the provider's workspace: grant it"):
		return &Advice{Text: "Ask the provider to give krop this right in its workspace."}
	case says("the provider has to grant it"):
		return &Advice{Text: "Ask the provider to give krop this right on its host."}
	case says("the host cluster: grant it"):
		return &Advice{Text: "Ask krop's administrator to give krop this right in the host cluster."}
	case says("exceeded quota"):
		return &Advice{Text: "Delete objects that nobody needs, or ask for a larger quota:", Command: "kubectl describe resourcequotas" + in(node.Namespace)}
	case says("a quota in "):
		return &Advice{Text: "Ask the provider for more room in this quota."}
	case logEntry.MatchString(node.Message):
		return &Advice{Text: "Send this reference to krop's administrator, who finds the details in krop's log: " + logEntry.FindStringSubmatch(node.Message)[1]}
	case says("bind the APIExport"):
		return &Advice{Text: "krop tries again by itself. If it stays so, bind the API that has this kind. The provider knows its name."}
	case node.Plane == v1alpha1.TargetHost && owner.hasLostHost():
		return &Advice{Text: "This host will not come back. Delete the instance, and create another on a host that the provider offers."}
	case says("can't be reached", "does not serve"):
		return &Advice{Text: "krop tries again by itself. If it stays so, tell " + node.keeper() + "."}
	case says("finalizers"):
		return node.inspect(removeFinalizers, "edit", "")
	case says(v1alpha1.AnnotationReleasedBy):
		return node.inspect("To keep the object, set the annotation that the message names. Otherwise delete it.", "edit", "")
	case says("already exists"):
		return node.inspect("Use another name for the instance, or delete the object if nobody needs it.", "get", " -o yaml")
	case node.State == v1alpha1.StateFailed || readFields.MatchString(node.Message):
		return adviseFailure(g.Instance, owner, node)
	case node.External && node.Plane == v1alpha1.TargetConsumer && says("does not exist"):
		return &Advice{Text: "Create this object, or correct the field of the instance that names it."}
	case says(engine.NotWrittenYet, engine.CreatedAgain) || node.State == v1alpha1.StateDeleting:
		return &Advice{Text: "krop is working on it. Wait a moment."}
	default:
		return node.await()
	}
}

// hasLostHost says whether the provider has given up the instance's host. Only children have a reason, and objects that are read have none.
func (g *Graph) hasLostHost() bool {
	return slices.ContainsFunc(g.Nodes, func(node Node) bool { return node.Reason == v1alpha1.ReasonHostGivenUp })
}

// adviseHold names the safe way first.
func adviseHold(instance Instance) *Advice {
	return &Advice{
		Text: "Apply the latest version of the instance, and ask the provider to do so with the blueprint. If you had deleted it, delete it again. " +
			"Only if you want the older state back, confirm it:",
		Command: fmt.Sprintf("kubectl annotate --overwrite %s%s %s=%s", word(instance.reference()), in(instance.Namespace), v1alpha1.AnnotationConfirmRestore, word(instance.Hold)),
	}
}

// adviseResume says how to end a pause.
func adviseResume(instance Instance) *Advice {
	annotation := pausedBy.FindStringSubmatch(instance.Message)
	if annotation == nil {
		return &Advice{Text: "This is up to the provider. If it takes too long, ask them."}
	}
	return &Advice{Text: "Remove the annotation, and krop catches up:", Command: fmt.Sprintf("kubectl annotate %s%s %s-", word(instance.reference()), in(instance.Namespace), annotation[1])}
}

func (c Commands) acceptClaims(owner Instance) *Advice {
	export := c.ExportOf(owner)
	if export == "" {
		return &Advice{Text: "Accept the permission claim in the APIBinding:", Command: "kubectl edit apibindings"}
	}
	return &Advice{Text: "Accept what the API asks for. The command lists it and accepts all of it:", Command: c.Krop + " bind " + word(export)}
}

// adviseInstance is for causes that are of no child.
func (c Commands) adviseInstance(g *Graph) *Advice {
	switch instance := g.Instance; {
	case instance.PipelineReason != "":
		return g.advisePipeline(instance.PipelineReason)
	case strings.Contains(instance.Message, "finalizers"):
		return &Advice{Text: removeFinalizers, Command: instance.edit()}
	case strings.HasPrefix(instance.Message, "status: "):
		return &Advice{Text: expressionFails}
	default:
		return &Advice{Text: "krop is working on it. Wait a moment."}
	}
}

// await is for objects that somebody else has to make ready.
func (n Node) await() *Advice {
	switch {
	case n.Plane != v1alpha1.TargetConsumer && n.Health == Unhealthy:
		return &Advice{Text: "Only the provider can repair this. Tell them the name of the object."}
	case n.Plane != v1alpha1.TargetConsumer:
		return &Advice{Text: "Only the provider can change this. If it takes too long, tell them the name of the object."}
	case strings.Contains(n.Message, engine.Needs):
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
	return &Advice{Text: text, Command: fmt.Sprintf("kubectl %s %s%s%s", verb, word(n.Object()), in(n.Namespace), output)}
}

func (i Instance) edit() string { return "kubectl edit " + word(i.reference()) + in(i.Namespace) }

func in(namespace string) string {
	if namespace == "" {
		return ""
	}
	return " -n " + word(namespace)
}

var plainWord = regexp.MustCompile(`^[\w.:/@-]+$`)

// word is a name as shells read it. Names of Roles may have spaces and semicolons, and readers copy the command.
func word(name string) string {
	if plainWord.MatchString(name) {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
