package graph

import (
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// adviser completes the advice of a reason with what the graph knows.
type adviser struct {
	commands Commands
	// top is the instance that the reader has asked about. owner has the node: it is the same, or a nested one.
	top, owner *Graph
	// node is zero for a reason of the instance itself.
	node Node
}

// complete returns nil if the message says all.
func (a adviser) complete(advice reasons.Advice) *Advice {
	switch advice.Action {
	case reasons.InMessage:
		return nil
	case reasons.ByState:
		return a.byState()
	case reasons.EditInstance:
		return &Advice{Text: advice.Text, Command: a.top.Instance.edit()}
	case reasons.EditObject:
		return a.node.inspect(advice.Text, "edit", "")
	case reasons.ShowObject:
		return a.node.inspect(advice.Text, "get", " -o yaml")
	case reasons.DescribeQuotas:
		return &Advice{Text: advice.Text, Command: "kubectl describe resourcequotas" + in(a.node.Namespace)}
	case reasons.RepairPod:
		return a.repairPod(advice.Text)
	case reasons.AcceptClaim:
		return a.commands.acceptClaims(a.owner.Instance)
	case reasons.AskForRight:
		return a.node.askForRight()
	case reasons.AwaitPlane:
		return a.awaitPlane()
	case reasons.BindKind:
		if !strings.Contains(a.node.APIVersion, "/") { // nobody binds the core group
			return a.awaitPlane()
		}
	case reasons.CreateReference:
		if !a.node.External {
			return a.byState()
		}
	case reasons.ConfirmRestore:
		return adviseHold(a.owner.Instance)
	case reasons.ResolveConflict:
		return a.resolveConflict()
	case reasons.Resume:
		return adviseResume(a.owner.Instance)
	case reasons.ShowSyncError:
		return a.node.adviseNotSynced()
	case reasons.TraceValue:
		return adviseFailure(a.top.Instance, a.owner, a.node)
	}
	return &Advice{Text: advice.Text}
}

func (a adviser) byState() *Advice {
	switch a.node.State {
	case v1alpha1.StateFailed:
		return adviseFailure(a.top.Instance, a.owner, a.node)
	case v1alpha1.StateDeleting:
		return a.complete(reasons.Of(v1alpha1.ReasonDeleting).Advice)
	default:
		return a.node.await()
	}
}

func (a adviser) awaitPlane() *Advice {
	return &Advice{Text: "krop tries again by itself. If it stays so, tell " + a.node.keeper() + "."}
}

func (a adviser) resolveConflict() *Advice {
	switch a.node.diagnosis().Conflict {
	case v1alpha1.NameOfHiddenObject:
		return a.node.inspect("See whose object it is. If it belongs to this instance, bind the API again with --claims=all. Otherwise use another name.", "describe", "")
	case v1alpha1.NameOfReleasableObject:
		return a.node.inspect("To keep the object, set the annotation that the message names. Otherwise delete it.", "edit", "")
	case v1alpha1.NameOfObject:
		return a.node.inspect("Use another name for the instance, or delete the object if nobody needs it.", "get", " -o yaml")
	default:
		return a.byState()
	}
}

func (a adviser) repairPod(repair string) *Advice {
	if strings.Contains(a.node.diagnosis().Cause, reasons.OfEarlierSpec) {
		return &Advice{Text: "The latest change has not reached this Pod, and Kubernetes may not replace it while it fails. " +
			"If it stays so, send the provider this message. Deleting the Pod keeps its volume claims."}
	}
	text := repair + " If that does not help, send the provider this message."
	if a.node.diagnosis().HasLogs {
		return a.commands.withLogs(text, a.owner.Instance)
	}
	return &Advice{Text: text, Command: a.top.Instance.edit()}
}

func (c Commands) withLogs(text string, owner Instance) *Advice {
	return &Advice{Text: text + "\nThe logs may say more:", Command: c.Krop + " logs " + advice.ShellWord(owner.reference()) + in(owner.Namespace)}
}
