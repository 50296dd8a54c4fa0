package graph

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

const blueprintKind = "ResourceGraphDefinition"

// OfBlueprint is the graph of a blueprint, which stands in the place of the instance. It has one node for each resource, in their
// order, without state and health. reads is what each resource reads of others.
func OfBlueprint(blueprint *v1alpha1.ResourceGraphDefinition, reads map[string][]string) (*Graph, error) {
	builder := builder{list: []Node{}, nodes: map[string][]string{}}
	var composition v1alpha1.Composition
	if hosts := blueprint.Spec.Hosts; hosts != nil {
		builder.host = strings.Join(hosts.Names, ",")
	}
	for _, resource := range engine.Defaulted(blueprint.Spec).Resources {
		node, err := declaredNode(resource)
		if err != nil {
			return nil, fmt.Errorf("resource %s: %w", resource.ID, err)
		}
		builder.append(node)
		composition.Resources = append(composition.Resources, v1alpha1.ComposedResource{ID: resource.ID, DependsOn: slices.Concat(reads[resource.ID], pipelineInputs(blueprint.Spec.Pipeline, resource))})
	}
	root := Instance{
		APIVersion: v1alpha1.GroupVersion.String(), Kind: blueprintKind, Resource: "resourcegraphdefinitions", Name: blueprint.Name,
		Ready: metav1.ConditionUnknown, Revision: blueprint.Status.Revision, CreatedAt: blueprint.CreationTimestamp.DeepCopy(),
		pausedBy: v1alpha1.PausedBy(blueprint),
	}
	if ready := meta.FindStatusCondition(blueprint.Status.Conditions, v1alpha1.ConditionReady); ready != nil {
		root.Ready, root.Message, root.Paused = ready.Status, ready.Message, ready.Reason == v1alpha1.ReasonPaused
	}
	if rollout := blueprint.Status.Rollout; rollout != nil {
		for _, of := range rollout.Instances {
			root.unready += int(of.NotReady + of.Failed + of.WaitingForClaim)
		}
	}
	if blueprint.DeletionTimestamp != nil {
		root.State = v1alpha1.SummaryDeleting
	}
	return &Graph{Instance: root, Nodes: builder.list, Edges: builder.edges(composition), Conditions: blueprint.Status.Conditions, Pipeline: stepsOf(blueprint.Spec.Pipeline)}, nil
}

func (i Instance) isBlueprint() bool {
	return i.Kind == blueprintKind && i.APIVersion == v1alpha1.GroupVersion.String()
}

func declaredNode(resource v1alpha1.Resource) (Node, error) {
	var traits []string
	if len(resource.ForEach) > 0 {
		traits = append(traits, "one for each element")
	}
	if len(resource.IncludeWhen) > 0 {
		traits = append(traits, "conditional")
	}
	if resource.Produced != nil {
		traits = append(traits, "produced by the pipeline")
	}
	node := Node{ID: resource.ID, ResourceID: resource.ID, Plane: resource.Target, Message: strings.Join(traits, ", ")}
	if reference := resource.ExternalRef; reference != nil {
		node.APIVersion, node.Kind, node.Name, node.External = reference.APIVersion, reference.Kind, reference.Metadata.Name, true
		return node, nil
	}
	if produced := resource.Produced; produced != nil {
		node.APIVersion, node.Kind = produced.APIVersion, produced.Kind
		return node, nil
	}
	var template unstructured.Unstructured // no ObjectMeta: labels may be one expression
	err := json.Unmarshal(resource.Template.Raw, &template.Object)
	node.APIVersion, node.Kind, node.Name = template.GetAPIVersion(), template.GetKind(), template.GetName()
	return node, err
}

// explainBlueprint lists the conditions that need attention, and gives advice on the first.
func (g *Graph) explainBlueprint(commands Commands) *Explanation {
	out := &Explanation{Instance: g.Instance, Path: []Step{}}
	conditions := slices.DeleteFunc(slices.Clone(g.Conditions), func(c metav1.Condition) bool { return !needsAttention(c) })
	weights := map[string]int{v1alpha1.ConditionReady: 2, v1alpha1.ConditionRolledOut: 1}
	if meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionInstancesHealthy) { // it only warns
		weights[v1alpha1.ConditionInstancesHealthy] = -1
	}
	slices.SortStableFunc(conditions, func(a, b metav1.Condition) int { return weights[b.Type] - weights[a.Type] })
	for _, condition := range conditions {
		if step := (Step{Message: condition.Message}); !slices.Contains(out.Path, step) {
			out.Path = append(out.Path, step)
		}
	}
	switch {
	case len(conditions) > 0:
		out.Advice = commands.adviseBlueprint(g.Instance, adviceIsOn(conditions))
	case g.Instance.Ready != metav1.ConditionTrue:
		out.Path = append(out.Path, Step{Message: notSeenYet})
	case g.Instance.unready > 0:
		out.Advice = &Advice{
			Text:    "krop last counted " + v1alpha1.Count(g.Instance.unready, "instance") + " as not ready or waiting for a permission claim. See in which workspaces:",
			Command: commands.Krop + " consumers " + advice.ShellWord(g.Instance.reference()),
		}
	}
	return out
}

// outages has, for the reason of a condition, that of another one which can be its cause.
var outages = map[string]string{
	v1alpha1.ReasonRolloutProgressing: v1alpha1.ReasonFunctionUnavailable,
	v1alpha1.ReasonCompileFailed:      v1alpha1.ReasonHostNotReady,
}

// adviceIsOn is the first condition, unless that only follows from an outage.
func adviceIsOn(conditions []metav1.Condition) metav1.Condition {
	cause, mayFollow := outages[conditions[0].Reason]
	if outage := slices.IndexFunc(conditions, func(c metav1.Condition) bool { return c.Reason == cause }); mayFollow && outage >= 0 {
		return conditions[outage]
	}
	return conditions[0]
}

func needsAttention(condition metav1.Condition) bool {
	switch condition.Type {
	case v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled: // they repeat other conditions
		return false
	case v1alpha1.ConditionInstancesHealthy:
		return condition.Status == metav1.ConditionFalse || reasons.Of(condition.Reason).ProvidersSee
	case v1alpha1.ConditionRolledOut:
		return condition.Status != metav1.ConditionTrue
	default:
		return condition.Status == metav1.ConditionFalse
	}
}

func (c Commands) adviseBlueprint(blueprint Instance, cause metav1.Condition) *Advice {
	krop := func(command string) string {
		return c.Krop + " " + command + " " + advice.ShellWord(blueprint.reference())
	}
	if cause.Reason == v1alpha1.ReasonFunctionUnavailable {
		return &Advice{Text: "Instances wait for a function. krop tries again by itself. See which one does not answer:", Command: "kubectl get functions -o wide"}
	}
	if cause.Type == v1alpha1.ConditionInstancesHealthy || cause.Reason == v1alpha1.ReasonDeleting {
		return &Advice{Text: "See which workspaces have these instances:", Command: krop("consumers")}
	}
	switch cause.Reason {
	case v1alpha1.ReasonPaused:
		return adviseResume(blueprint)
	case v1alpha1.ReasonCompileFailed, v1alpha1.ReasonCycle:
		return &Advice{Text: "Correct the blueprint, or the kinds that it uses:", Command: blueprint.edit()}
	case v1alpha1.ReasonWaitingForKind:
		return &Advice{Text: "Apply the blueprint of that kind, and see with kubectl get rgd whether it waits too. Or correct the name:", Command: blueprint.edit()}
	case v1alpha1.ReasonRolloutStopped:
		return &Advice{Text: "If only one consumer is to blame, raise spec.rollout.maxFailedConsumers and run krop rollout restart.\n" +
			"Otherwise correct the blueprint, or return to the last revision:", Command: krop("rollback")}
	case v1alpha1.ReasonRolloutWaiting:
		return &Advice{Text: "See the stages, and how to approve the next one:", Command: krop("rollout status")}
	case v1alpha1.ReasonRolloutPaused:
		return &Advice{Text: "Continue the rollout:", Command: krop("rollout resume")}
	case v1alpha1.ReasonRolloutProgressing:
		return &Advice{Text: "If your change has broken an instance, undo it with krop rollback. Otherwise wait for the rollout:", Command: krop("rollout status")}
	case v1alpha1.ReasonHostNotReady:
		return &Advice{Text: "If the Host is gone for good, name another one in the blueprint. Otherwise repair it, its Secret or its cluster. krop tries again by itself:", Command: "kubectl get hosts -o wide"}
	case v1alpha1.ReasonRolesMissing:
		return &Advice{Text: "Give krop the rights that it needs in this workspace:", Command: c.Krop + " prepare"}
	default:
		return &Advice{Text: "krop tries again by itself. If the message names nothing that you can change, send it to krop's administrator."}
	}
}
