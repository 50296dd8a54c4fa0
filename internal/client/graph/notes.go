package graph

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// addNotes adds the children that are not synced or not valid yet, unless they are the cause. Such a child is often the cause of the cause.
func (e *Explanation) addNotes(g *Graph) {
	for _, node := range g.Nodes {
		if node.Graph != nil {
			e.addNotes(node.Graph)
		}
		e.noteUnchecked(node)
		if node.Reason != v1alpha1.ReasonNotSynced && node.Reason != v1alpha1.ReasonNotValidYet || slices.Contains(e.Path, node.step()) {
			continue
		}
		e.Notes = append(e.Notes, node.step())
		e.Others = slices.DeleteFunc(e.Others, func(id string) bool { return id == node.ResourceID })
		if e.Advice == nil && node.Reason == v1alpha1.ReasonNotSynced {
			e.Advice = node.adviseNotSynced()
			e.Advice.Text = "A child is not synced, so changes may not take effect.\n" + e.Advice.Text
		}
	}
}

// noteUnchecked leaves out a child that the path already shows as the cause.
func (e *Explanation) noteUnchecked(node Node) {
	isCause := slices.ContainsFunc(e.Path, func(step Step) bool { return step.ResourceID == node.ResourceID })
	if node.Reason == v1alpha1.ReasonNotChecked && !isCause {
		e.Notes = append(e.Notes, Step{
			ResourceID: node.ResourceID,
			Message:    cmp.Or(node.Message, node.describe()+" is not checked: it has no condition Ready, and the blueprint has no readyWhen for it"),
		})
	}
}

// adviseNotSynced leads to the message of the condition, which consumers only get from their own workspace.
func (n Node) adviseNotSynced() *Advice {
	if n.Plane == v1alpha1.TargetConsumer || n.Name == "" {
		return n.await()
	}
	where := "on the host"
	if n.Plane == v1alpha1.TargetProvider {
		where = "in their workspace"
	}
	resource := schema.GroupResource{Group: schema.FromAPIVersionAndKind(n.APIVersion, n.Kind).Group, Resource: n.Resource}
	return &Advice{
		Text:    n.await().Text + "\nThe provider can read the whole error " + where + ":",
		Command: "kubectl describe " + advice.ShellWord(resource.String()+"/"+n.Name) + in(n.Namespace),
	}
}

func describeNotice(condition metav1.Condition) string {
	text := fmt.Sprintf("\nIt has the condition %s:\n\n  %s\n", condition.Type, condition.Message)
	if advice := reasons.Of(condition.Reason).Advice.Text; advice != "" {
		text += "\n" + advice + "\n"
	}
	return text
}
