package graph

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// runsLastSteps is false while the steps are pending because the instance waits for its users.
func (s *status) runsLastSteps() bool {
	steps := s.Composition.BeforeDeletion
	if !steps.IsOpen() {
		return false
	}
	progressing := meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionProgressing)
	isAboutToRun := progressing != nil && progressing.Reason == v1alpha1.ReasonBeforeDeletionRunning
	return isAboutToRun || steps.Phase == v1alpha1.BeforeDeletionRunning
}

// adviseDeletion is for a nested instance in deletion that waits for none of its children; nil if its row says as much.
func (c Commands) adviseDeletion(nested *Graph) *Advice {
	switch instance := nested.Instance; {
	case !instance.isDeleted:
		return nil
	case instance.Paused:
		return c.adviseOn(nested, v1alpha1.ReasonPaused)
	case instance.runsLastSteps:
		return c.adviseOn(nested, v1alpha1.ReasonBeforeDeletionRunning)
	case len(nested.causes()) > 0, instance.hasFinalizers && !instance.hasKropsFinalizer:
		return nil
	default: // such as an instance that uses it
		return c.adviseOn(nested, v1alpha1.ReasonWaitsForContents)
	}
}

// waitsForStep says whether a last step runs in the node, at any depth.
func (n Node) waitsForStep() bool {
	if n.Reason == v1alpha1.ReasonBeforeDeletionRunning {
		return true
	}
	return n.Graph != nil && (n.Graph.Instance.runsLastSteps || slices.ContainsFunc(n.Graph.Nodes, Node.waitsForStep))
}

func (g *Graph) isEnding() bool { return g.Instance.isDeleted || g.Instance.isWorkspace() }

// isWorkspace says that the graph has the instances in a child Workspace as its nodes.
func (i Instance) isWorkspace() bool { return i.Kind == "Workspace" && i.Resource == "workspaces" }

// follow adds the way from a cause down through nested instances and workspaces, and the advice for its end.
func (e *Explanation) follow(commands Commands, g *Graph, first Node) {
	var workspace string
	for owner, cause := g, &first; cause != nil; owner, cause = cause.Graph, cause.Graph.cause() {
		if owner.Instance.isWorkspace() {
			workspace = owner.Instance.Name
		}
		e.Path = append(e.Path, cause.step())
		e.Advice = commands.advise(g, owner, *cause)
		nested := cause.Graph
		if nested == nil {
			break
		}
		own := commands.adviseDeletion(nested)
		if nested.Instance.Hold != "" {
			own = commands.adviseOn(nested, v1alpha1.ReasonHeld)
		}
		if own != nil {
			e.Path = append(e.Path, Step{Message: cmp.Or(nested.Instance.Message, notSeenYet)})
			e.Advice = own
			break
		}
	}
	if workspace != "" && e.Advice != nil && e.Advice.Command != "" {
		e.Advice.Text = "This is about the workspace " + workspace + ". " + e.Advice.Text
	}
}
