package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/client/graph"
	agent "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// explainAgent corrects the explanation of an instance in an ordinary cluster, whose status is the agent's or a copy of krop's.
func (r *instanceReader) explainAgent(ctx context.Context, explanation *graph.Explanation, g *graph.Graph, krop string) {
	of := explanation.Instance
	resource := schema.FromAPIVersionAndKind(of.APIVersion, of.Kind).GroupVersion().WithResource(of.Resource)
	instance, err := r.Objects.Resource(resource).Namespace(of.Namespace).Get(ctx, of.Name, metav1.GetOptions{})
	if err != nil || instance.GetAnnotations()[v1alpha1.AnnotationCluster] != "" {
		return
	}
	of.ForeignFields = conditionIn(instance, agent.ConditionForeignFields).Message
	explanation.Instance = of
	ready := readyOf(instance)
	if isKropsReason(ready.Reason) {
		ready = r.connectionOf(ctx, resource.GroupResource())
	}
	if ready.Status == metav1.ConditionFalse {
		of.Ready, of.Message, of.Paused, of.Orphaned = ready.Status, ready.Message, false, false
		*explanation = graph.Explanation{Instance: of, Path: []graph.Step{{Message: ready.Message}}, Advice: adviseAgent(agent.Reason(ready.Reason), instance)}
		return
	}
	explanation.Advice = adviseInCluster(g, instance, krop)
}

// adviseInCluster is krop's advice for a reader in a cluster, which has no APIBinding that would name the provider's workspace.
func adviseInCluster(g *graph.Graph, instance *unstructured.Unstructured, krop string) *graph.Advice {
	advice := g.Explain(graph.Commands{Krop: krop, ExportOf: func(of graph.Instance) string {
		return "PROVIDER_WORKSPACE:" + of.Resource + "." + schema.FromAPIVersionAndKind(of.APIVersion, of.Kind).Group
	}}).Advice
	if advice != nil && advice.Command != "" && !strings.Contains(advice.Command, kindAndName(instance)) {
		advice.Text = "This is about the workspace that the cluster is connected to. " + advice.Text
	}
	return advice
}

// isKropsReason says whether the condition Ready is absent or a copy of krop's. The agent's own has other reasons.
func isKropsReason(reason string) bool {
	return slices.Contains([]string{
		"", v1alpha1.ReasonAllReady, v1alpha1.ReasonPending, v1alpha1.ReasonNotReady, v1alpha1.ReasonFailed, v1alpha1.ReasonDeleting,
		v1alpha1.ReasonOrphaned, v1alpha1.ReasonHeld,
	}, reason)
}

// connectionOf is the condition Ready of an API's Connection, as far as the user may read it. An agent that has crashed can't say so
// there, but no longer renews its Lease.
func (r *instanceReader) connectionOf(ctx context.Context, resource schema.GroupResource) metav1.Condition {
	name := r.connectionName(ctx, resource)
	if name == "" {
		return metav1.Condition{}
	}
	if renewed := r.lastRenewal(ctx); !renewed.IsZero() && time.Since(renewed) > agentSilence {
		return metav1.Condition{
			Status: metav1.ConditionFalse, Reason: string(agent.ReasonAgentStopped),
			Message: fmt.Sprintf("%sno agent has renewed its Lease since %s, so the status may be out of date", agent.NotSynced, renewed.UTC().Format(time.RFC3339)),
		}
	}
	connection, err := r.Objects.Resource(agent.Connections).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return metav1.Condition{}
	}
	ready := readyOf(connection)
	ready.Message = fmt.Sprintf("%sthe Connection %s is not ready: %s", agent.NotSynced, name, ready.Message)
	return ready
}

// agentSilence leaves room for a change of the leader, and for clocks that differ.
const agentSilence = 2 * agent.LeaseDuration

// lastRenewal is zero unless the user may list the agent's Lease, which can be in any namespace.
func (r *instanceReader) lastRenewal(ctx context.Context) (last time.Time) {
	leases, err := r.Objects.Resource(agent.Leases).List(ctx, metav1.ListOptions{FieldSelector: metav1.ObjectNameField + "=" + agent.Name})
	if err != nil {
		return last
	}
	for _, lease := range leases.Items {
		text, _, _ := unstructured.NestedString(lease.Object, "spec", "renewTime")
		if renewed, err := time.Parse(time.RFC3339, text); err == nil && renewed.After(last) {
			last = renewed
		}
	}
	return last
}

// connectionName is empty unless the user may read that the agent has installed the API.
func (r *instanceReader) connectionName(ctx context.Context, resource schema.GroupResource) string {
	if resource.Group == "" {
		return ""
	}
	definition, err := r.Objects.Resource(agent.Definitions).Get(ctx, resource.String(), metav1.GetOptions{})
	if err != nil {
		return ""
	}
	return definition.GetAnnotations()[agent.AnnotationConnection]
}

func readyOf(object *unstructured.Unstructured) metav1.Condition {
	return conditionIn(object, v1alpha1.ConditionReady)
}

func conditionIn(object *unstructured.Unstructured, kind string) metav1.Condition {
	var status agent.Status
	fields, _ := object.Object["status"].(map[string]any)
	if runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &status) == nil {
		if found := meta.FindStatusCondition(status.Conditions, kind); found != nil {
			return *found
		}
	}
	return metav1.Condition{}
}

// listAgentsObjects has the full name of bindings, since Kubernetes has such a resource too.
const listAgentsObjects = "kubectl get connections,clusterbindings,bindings.krop.opendefense.cloud -A"

func adviseAgent(reason agent.Reason, instance metav1.Object) *graph.Advice {
	switch reason {
	case agent.ReasonRejected:
		return &graph.Advice{Text: "The provider has rejected the instance as it is now. Correct it, and apply it again."}
	case agent.ReasonOwnedByAnother, agent.ReasonForeignObjectExists:
		return &graph.Advice{Text: "Use another name, or take the instance over. Deleting it here leaves the one in the workspace alone."}
	case agent.ReasonCopyFailed:
		return &graph.Advice{Text: "The agent overwrites no object of somebody else, and none that may be newer. It continues once you have removed the cause."}
	case agent.ReasonDeletionRejected:
		return &graph.Advice{Text: "The deletion continues when the reason ends. To keep the instance in the workspace instead, set the annotation " +
			agent.AnnotationDeletionPolicy + "=Orphan."}
	case agent.ReasonNeedsConfirmation:
		return &graph.Advice{Text: "The instance in the workspace runs on unchanged, also if you delete this object. Confirm only if you want what this object says: that can delete data."}
	case agent.ReasonAgentStopped:
		return &graph.Advice{Text: "Nothing is synced until the agent runs again. The cluster's administrator sees more here:", Command: "kubectl get pods -A -l app.kubernetes.io/name=" + agent.Name}
	case agent.ReasonForbidden:
		return &graph.Advice{Text: "Tell the administrator of the workspace, or of the cluster if the right is missing there. The agent tries again by itself."}
	default:
		text := "The agent continues by itself when this ends. "
		if instance.GetDeletionTimestamp() != nil {
			text = "The deletion continues when this ends. Only if the API is withdrawn for good, set the annotation " + agent.AnnotationDeletionPolicy +
				"=Orphan on the instance. The agent then deletes nothing in the workspace.\n"
		}
		return &graph.Advice{Text: text + "The cluster's administrator sees more here:", Command: listAgentsObjects}
	}
}

// graphOfCopy is the graph of the instance that the agent has copied a Secret or a ConfigMap for.
func (r *instanceReader) graphOfCopy(ctx context.Context, copied *unstructured.Unstructured, owner *metav1.OwnerReference) (*graph.Graph, error) {
	mapper, err := r.kubectl.ToRESTMapper()
	if err != nil {
		return nil, err
	}
	mapping, err := mapper.RESTMapping(schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupKind())
	if err != nil {
		return nil, err
	}
	namespace := copied.GetNamespace()
	if mapping.Scope.Name() == meta.RESTScopeNameRoot {
		namespace = ""
	}
	instance, err := r.Objects.Resource(mapping.Resource).Namespace(namespace).Get(ctx, owner.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	r.notes = append(r.notes, fmt.Sprintf("%s was copied from the workspace for %s.", kindAndName(copied), kindAndName(instance)))
	return graph.Of(instance, graph.Options{Resource: mapping.Resource.Resource, Unfolded: r.unfolded})
}
